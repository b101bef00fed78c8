apiVersion: v2
name: flamestore
description: A continuous-profiling database that speaks the API of Grafana Pyroscope
type: application
version: 0.7.0
appVersion: "0.7.0"
kubeVersion: ">=1.25.0-0"
keywords: [profiling, observability, pyroscope]
