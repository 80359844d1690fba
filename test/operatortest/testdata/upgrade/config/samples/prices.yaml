# No controller reconciles this sample.
apiVersion: v1
kind: ConfigMap
metadata: {name: prices}
