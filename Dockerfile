# The image of every component, from a registry's base image. `deploy/image/build` fills it, as it does the archive
# that needs neither registry nor engine.
FROM mambaorg/micromamba:2 AS micromamba

FROM debian:13-slim AS build
COPY deploy/image/packages-build deploy/image/packages-run /tmp/packages/
RUN apt-get update \
    && cat /tmp/packages/* | xargs apt-get install -y --no-install-recommends \
    && rm -rf /var/lib/apt/lists/*
COPY --from=micromamba /bin/micromamba /usr/local/bin/
COPY script/toolchain /tmp/
RUN /tmp/toolchain /opt/toolchain
ENV PATH=/opt/toolchain/bin:$PATH
COPY . /src
RUN /src/deploy/image/build --root /image

FROM scratch
COPY --from=build /image/ /
ENV PATH=/usr/local/bin:/usr/bin:/bin
# Who runs as whom is said in the manifests: controllers as 1000, clients as 64532.
CMD ["/bin/bash"]
