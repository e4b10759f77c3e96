apiVersion: v2
name: fluid
description: Data sets and GooseFS runtimes, their controllers and the CSI node plugin.
type: application
version: 0.3.0
appVersion: "0.3.0"
kubeVersion: ">=1.22.0-0"
