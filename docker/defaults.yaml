# Default settings of the image. A mounted file, a variable or a flag overrides them.

listeners: PLAINTEXT://:9092
# Correct for clients on the Docker host. Other clients need another address or a second listener: see docs/DEPLOY.md,
# "Listeners".
advertised.listeners: PLAINTEXT://localhost:9092
admin.listener: ':8080'
schema.registry.listener: ':8081'
log.dirs: /data
