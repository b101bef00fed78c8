apiVersion: v2
name: flamestore
description: A continuous-profiling database that speaks the API of Grafana Pyroscope
type: application
version: 0.8.0-dev
appVersion: "0.8.0-dev"
kubeVersion: ">=1.25.0-0"
keywords: [profiling, observability, pyroscope]
