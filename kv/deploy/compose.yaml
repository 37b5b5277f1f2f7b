# Three servers on one host. Create the folder `secrets` first: see docs/operate/containers.md.
name: rxraft

x-server: &server
  image: rxraft:0.2.0
  # Uses the image that you built, never a public one of the same name.
  pull_policy: never
  restart: unless-stopped
  stop_grace_period: 30s
  read_only: true
  cap_drop: [ALL]
  security_opt: ['no-new-privileges:true']
  mem_limit: 1g
  secrets: [cluster.secret, access.txt]

x-environment: &environment
  RXRAFT_MEMBER: a=a:7001,http://a:8001 b=b:7001,http://b:8001 c=c:7001,http://c:8001
  # Set it to true once the cluster runs: a server then refuses an empty volume.
  RXRAFT_EXISTING: 'false'
  RXRAFT_SECRET_FILE: /run/secrets/cluster.secret
  RXRAFT_ACCESS_FILE: /run/secrets/access.txt

services:
  a:
    <<: *server
    environment:
      <<: *environment
      RXRAFT_ID: a
    ports: ['127.0.0.1:8001:8001']
    volumes: ['data-a:/var/lib/rxraft']
  b:
    <<: *server
    environment:
      <<: *environment
      RXRAFT_ID: b
    ports: ['127.0.0.1:8002:8001']
    volumes: ['data-b:/var/lib/rxraft']
  c:
    <<: *server
    environment:
      <<: *environment
      RXRAFT_ID: c
    ports: ['127.0.0.1:8003:8001']
    volumes: ['data-c:/var/lib/rxraft']

volumes:
  data-a:
  data-b:
  data-c:

secrets:
  cluster.secret:
    file: secrets/cluster.secret
  access.txt:
    file: secrets/access.txt
