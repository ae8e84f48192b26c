# Your application. This assumes a Go worker that serves Worker.HealthHandler at :8080/healthz and shuts down on SIGTERM.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: shop-worker
spec:
  # No replicas: autoscale.yaml sets them.
  selector:
    matchLabels: {app.kubernetes.io/name: shop-worker}
  template:
    metadata:
      labels: {app.kubernetes.io/name: shop-worker}
    spec:
      # At least the worker's drain timeout (20 s by default) plus 10 s.
      terminationGracePeriodSeconds: 30
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: worker
          image: shop-worker # replace it with your image, which needs a numeric USER
          env:
            - name: DATABASE_URL
              valueFrom:
                secretKeyRef: {name: pgqueue, key: worker}
          ports:
            - {name: http, containerPort: 8080}
          readinessProbe:
            httpGet: {path: /healthz, port: http}
          # Restarts a worker that cannot connect, or whose handlers are all stuck. Ten minutes, because an outage also fails the probe.
          livenessProbe:
            httpGet: {path: /healthz, port: http}
            periodSeconds: 30
            failureThreshold: 20
          resources:
            requests: {cpu: 250m, memory: 128Mi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
