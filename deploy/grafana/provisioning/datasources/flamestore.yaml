apiVersion: 1

datasources:
  - name: Flamestore
    uid: flamestore
    type: grafana-pyroscope-datasource
    access: proxy
    url: ${FLAMESTORE_URL}
    isDefault: true
    # A server without credentials ignores this login.
    basicAuth: true
    basicAuthUser: grafana
    secureJsonData:
      basicAuthPassword: ${FLAMESTORE_TOKEN}
    jsonData:
      minStep: 15s
  - name: Prometheus
    uid: prometheus
    type: prometheus
    access: proxy
    url: ${PROMETHEUS_URL}
    jsonData:
      timeInterval: 15s
