<!DOCTYPE configuration [<!ENTITY e "x">]>
<configuration>
  <xi:include href="more.xml"/>
  <property name="ns" value='fil&#x6d;s' final="true"/>
  <property><name>dfs.nameservices</name><value><![CDATA[${ns}]]>,
    ${env.MORE:-b}&amp;&e;</value></property>
  <property name="dfs.http.policy" value="${dfs.http.policy}"/>
</configuration>
