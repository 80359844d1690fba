apiVersion: apps/v1
kind: Deployment
metadata:
  name: memo
spec:
  selector:
    matchLabels: {app: memo}
  template:
    metadata:
      labels: {app: memo}
    spec:
      serviceAccountName: memo
      containers:
      - name: memo
        image: controller:latest
        command: [/manager]
        args:
        - --webhook-cert-path=/certificate
        volumeMounts:
        - {name: certificate, mountPath: /certificate}
      volumes:
      - name: certificate
        secret: {secretName: webhook-certificate}
