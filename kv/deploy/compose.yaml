# Three equal servers on one host. Create the folder `secrets` first: see docs/operate/containers.md.
name: rxraft

x-server: &server
  image: rxraft:local
  # Uses the image that you built, never a public one of the same name.
  pull_policy: never
  restart: unless-stopped
  stop_grace_period: 40s
  read_only: true
  cap_drop: [ALL]
  security_opt: ['no-new-privileges:true']
  mem_limit: 1g
  networks:
    default:
      # Each of these names lists all running servers: one for them, and one for apps.
      aliases: [rxraft-peers, rxraft]
  environment:
    RXRAFT_DISCOVER: rxraft-peers:7001
    RXRAFT_VOTERS: '3'
    # Empty volumes begin a cluster only before this time, such as 2026-05-04T15:00Z.
    RXRAFT_BOOTSTRAP: 'AN_HOUR_AHEAD'
    RXRAFT_DATA: /var/lib/rxraft/data
    RXRAFT_CLIENTS: '[::]:9001'
    RXRAFT_SECRET_FILE: /run/secrets/rxraft/cluster.secret
    RXRAFT_CLIENTS_SECRET_FILE: /run/secrets/rxraft/clients.secret
    # `rxraft serve` admits only the tokens of this file to its HTTP API. It needs no RXRAFT_TOKEN.
    RXRAFT_ACCESS_FILE: /run/secrets/rxraft/access.txt
    # Your own application needs this line instead, for `admin()`. Without a token, that answers only
    # health checks: no dashboard, metrics, backups or `rxraft status`. No token guards your own routes.
    # RXRAFT_TOKEN: ${RXRAFT_TOKEN:?export the admin token first}
    # `up --wait` then waits until the server has caught up. Compose restarts no unhealthy container.
    HEALTH_URL: http://127.0.0.1:8001/readyz

# A folder, because the mount of a single file keeps the old content when an editor replaces it.
x-secrets: &secrets
  type: bind
  source: ./secrets/servers
  target: /run/secrets/rxraft
  read_only: true
  bind: { create_host_path: false }

# Not `replicas: 3`: those cannot have a named volume each, and `down` abandons anonymous ones.
services:
  a:
    <<: *server
    ports: ['127.0.0.1:8001:8001']
    volumes: ['data-a:/var/lib/rxraft', *secrets]
  b:
    <<: *server
    ports: ['127.0.0.1:8002:8001']
    volumes: ['data-b:/var/lib/rxraft', *secrets]
  c:
    <<: *server
    ports: ['127.0.0.1:8003:8001']
    volumes: ['data-c:/var/lib/rxraft', *secrets]

volumes:
  data-a:
  data-b:
  data-c:
