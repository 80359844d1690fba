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
      - name: kube-rbac-proxy
        image: proxy
        args: [--upstream=http://127.0.0.1:8080/]
      - name: memo
        image: controller:latest
        command: [/manager]
        args:
        - --leader-elect
        - --metrics-bind-address=127.0.0.1:8080
        - --webhook-cert-path=/certificate
        volumeMounts:
        - {name: certificate, mountPath: /certificate}
      volumes:
      - name: certificate
        secret: {secretName: webhook-certificate}
