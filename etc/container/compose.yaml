# A cluster of three containers, which survives the loss of any one of them with its volume.
# docs/operating/containers.md shows how to create the two secrets and start it.
name: tessera

x-host: &host
  image: ${TESSERA_IMAGE:-tessera:0.12.0}
  command: --peers=db1,db2,db3 --secret-file=/run/secrets/cluster --storage=2 --sql=1
  environment:
    MYSQL_ROOT_PASSWORD_FILE: /run/secrets/root-password
  secrets: [cluster, root-password]
  networks:
    default:
      aliases: [db] # This name gives an application the addresses of all running hosts.
  mem_limit: 2g
  restart: unless-stopped
  stop_grace_period: 1m

services:
  db1:
    <<: *host
    volumes: [db1:/var/lib/mysql]
    ports: [127.0.0.1:3306:3306, 127.0.0.1:3380:3380]
  db2:
    <<: *host
    volumes: [db2:/var/lib/mysql]
    ports: [127.0.0.1:3307:3306]
  db3:
    <<: *host
    volumes: [db3:/var/lib/mysql]
    ports: [127.0.0.1:3308:3306]

volumes:
  db1:
  db2:
  db3:

secrets:
  cluster:
    file: secrets/cluster
  root-password:
    file: secrets/root-password
