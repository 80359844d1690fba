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
      - name: manager
        image: controller:latest
        command: [/memo, serve]
        args: [/certificate/tls.crt]
        volumeMounts:
        - {name: certificate, mountPath: /certificate}
      volumes:
      - name: certificate
        secret: {secretName: webhook-certificate}
