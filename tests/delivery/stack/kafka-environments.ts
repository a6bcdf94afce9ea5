// Compose environments of the kinds that projects write for the Apache, Confluent and Bitnami images of Kafka.
import { createPrivateKey } from 'node:crypto'
import { makeCertificate } from '@streambus/base/certificates'

export interface Service {
  readonly environment: Readonly<Record<string, string>>
  readonly command?: readonly string[]
  /** Maps each published host port to its container port. */
  readonly ports?: Readonly<Record<number, number>>
}

/** A client of one listener. `settings` are lines as in `client.properties`. */
export interface Client {
  readonly bootstrap: string
  readonly settings?: readonly string[]
  /** The broker must not serve this client. */
  readonly isRejected?: boolean
}

export interface KafkaEnvironment {
  readonly name: string
  /** The Compose services, by host name. */
  readonly services: Readonly<Record<string, Service>>
  /** Where each service mounts its data volume, and the log directory that must result. */
  readonly volume: readonly [mountPoint: string, logDirectory: string]
  /** Mounted files, by path. */
  readonly files?: Readonly<Record<string, string>>
  readonly user?: number
  /** A shell command, as in `healthcheck.test`. */
  readonly healthCheck: string
  readonly clients: readonly Client[]
}

/** A substring of every password in these environments. */
export const SECRET = 's3cret'

const validity = { fromMs: Date.now() - 60_000, days: 2 }
const ca = makeCertificate({ commonName: 'test CA', authority: null, ...validity })
const server = makeCertificate({ commonName: 'kafka', authority: ca, hosts: ['kafka', 'localhost'], ...validity })
const client = makeCertificate({ commonName: 'app', authority: ca, ...validity })
const encryptedKey = createPrivateKey(server.key).export({
  type: 'pkcs8',
  format: 'pem',
  cipher: 'aes-256-cbc',
  passphrase: `key-${SECRET}`
})

const PLAIN_MODULE = 'org.apache.kafka.common.security.plain.PlainLoginModule'
const TLS = ['security.protocol=SSL', `ssl.ca.pem=${ca.certificate}`]
const MTLS = [...TLS, `ssl.certificate.pem=${client.certificate}`, `ssl.key.pem=${client.key}`]
const CONFLUENT_VOLUME = ['/var/lib/kafka/data', '/var/lib/kafka/data'] as const
const BITNAMI_VOLUME = ['/bitnami/kafka', '/bitnami/kafka/data'] as const
const VOTERS = '1@kafka-1:9093,2@kafka-2:9093,3@kafka-3:9093'

function login(mechanism: string, user: string, password: string): readonly string[] {
  return [`sasl.mechanism=${mechanism}`, `sasl.username=${user}`, `sasl.password=${password}`]
}

/** The variables of a KRaft node in combined mode (broker and controller). */
function combinedNode(prefix: 'KAFKA' | 'KAFKA_CFG', id = 1, voters = '1@kafka:9093'): Record<string, string> {
  return {
    [`${prefix}_NODE_ID`]: String(id),
    [`${prefix}_PROCESS_ROLES`]: 'broker,controller',
    [`${prefix}_CONTROLLER_LISTENER_NAMES`]: 'CONTROLLER',
    [`${prefix}_CONTROLLER_QUORUM_VOTERS`]: voters
  }
}

function threeNodes(service: (id: number) => Service): Record<string, Service> {
  return Object.fromEntries([1, 2, 3].map(id => [`kafka-${id}`, service(id)]))
}

export const KAFKA_ENVIRONMENTS: readonly KafkaEnvironment[] = [
  {
    name: 'Apache, one node for the host and for other containers',
    services: {
      kafka: {
        environment: {
          ...combinedNode('KAFKA', 1, '1@localhost:9093'),
          KAFKA_LISTENERS: 'DOCKER://:19092,HOST://:9092,CONTROLLER://:9093',
          KAFKA_ADVERTISED_LISTENERS: 'DOCKER://kafka:19092,HOST://localhost:9092',
          KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: 'CONTROLLER:PLAINTEXT,DOCKER:PLAINTEXT,HOST:PLAINTEXT',
          KAFKA_INTER_BROKER_LISTENER_NAME: 'DOCKER',
          KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR: '1',
          KAFKA_TRANSACTION_STATE_LOG_MIN_ISR: '1',
          KAFKA_GROUP_INITIAL_REBALANCE_DELAY_MS: '0',
          KAFKA_LOG_DIRS: '/tmp/kraft-combined-logs',
          KAFKA_HEAP_OPTS: '-Xmx512m'
        },
        ports: { 9092: 9092 }
      }
    },
    volume: ['/tmp/kraft-combined-logs', '/tmp/kraft-combined-logs'],
    healthCheck: '/opt/kafka/bin/kafka-broker-api-versions.sh --bootstrap-server localhost:9092',
    clients: [{ bootstrap: 'kafka:19092' }, { bootstrap: 'localhost:9092' }]
  },
  {
    name: 'Apache, a mounted server.properties and no variables',
    services: { kafka: { environment: {} } },
    volume: ['/tmp/kafka-logs', '/tmp/kafka-logs'],
    files: {
      '/mnt/shared/config/server.properties':
        'listeners=PLAINTEXT://:9094\r\nadvertised.listeners=PLAINTEXT://kafka:9094\r\nnum.io.threads=4\r\n'
    },
    healthCheck: '/opt/kafka/bin/kafka-cluster.sh cluster-id --bootstrap-server kafka:9094 | grep "Cluster ID"',
    clients: [{ bootstrap: 'kafka:9094' }]
  },
  {
    name: 'Apache, three nodes',
    services: threeNodes(id => ({
      environment: {
        ...combinedNode('KAFKA', id, VOTERS),
        CLUSTER_ID: 'q1Sh-9_ISia_zwGINzRvyQ',
        KAFKA_LISTENERS: 'PLAINTEXT://:19092,CONTROLLER://:9093,PLAINTEXT_HOST://:9092',
        KAFKA_ADVERTISED_LISTENERS: `PLAINTEXT://kafka-${id}:19092,PLAINTEXT_HOST://localhost:${id}9094`,
        KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: 'CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,PLAINTEXT_HOST:PLAINTEXT',
        KAFKA_DEFAULT_REPLICATION_FACTOR: '3',
        KAFKA_MIN_INSYNC_REPLICAS: '2'
      },
      ports: { [`${id}9094`]: 9092 }
    })),
    volume: CONFLUENT_VOLUME,
    healthCheck: '/opt/kafka/bin/kafka-metadata-quorum.sh --bootstrap-server localhost:19092 describe --status',
    clients: [{ bootstrap: 'kafka-2:19092' }, { bootstrap: 'localhost:39094' }]
  },
  {
    name: 'Confluent, one broker beside ZooKeeper',
    services: {
      kafka: {
        environment: {
          KAFKA_BROKER_ID: '1',
          KAFKA_ZOOKEEPER_CONNECT: 'zookeeper:2181',
          KAFKA_ADVERTISED_LISTENERS: 'PLAINTEXT://kafka:29092,PLAINTEXT_HOST://localhost:9092',
          KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: 'PLAINTEXT:PLAINTEXT,PLAINTEXT_HOST:PLAINTEXT',
          KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR: '1',
          KAFKA_CONFLUENT_LICENSE_TOPIC_REPLICATION_FACTOR: '1',
          KAFKA_METRIC_REPORTERS: 'io.confluent.metrics.reporter.ConfluentMetricsReporter',
          CONFLUENT_METRICS_ENABLE: 'false',
          KAFKA_JMX_PORT: '9101',
          KAFKA_JMX_HOSTNAME: 'localhost',
          KAFKA_LOG4J_LOGGERS: 'kafka.controller=WARN'
        },
        command: ['bash', '-c', 'echo starting && /etc/confluent/docker/run'],
        ports: { 9092: 9092 }
      }
    },
    volume: ['/var/lib/kafka', '/var/lib/kafka/data'],
    healthCheck: 'nc -z localhost 9092 && ! nc -zv -w 1 localhost 9101',
    clients: [{ bootstrap: 'kafka:29092' }, { bootstrap: 'localhost:9092' }]
  },
  {
    name: 'Confluent, SASL/PLAIN from a JAAS file, with ACLs',
    services: {
      kafka: {
        environment: {
          ...combinedNode('KAFKA'),
          CLUSTER_ID: 'NjQxYmE3ZDAxZTc0NDU1Yg',
          KAFKA_LISTENERS: 'SASL_PLAINTEXT://kafka:9092,CONTROLLER://kafka:9093',
          KAFKA_ADVERTISED_LISTENERS: 'SASL_PLAINTEXT://kafka:9092',
          KAFKA_SECURITY_INTER_BROKER_PROTOCOL: 'SASL_PLAINTEXT',
          KAFKA_SASL_ENABLED_MECHANISMS: 'PLAIN',
          KAFKA_SASL_MECHANISM_INTER_BROKER_PROTOCOL: 'PLAIN',
          KAFKA_AUTHORIZER_CLASS_NAME: 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
          KAFKA_SUPER_USERS: 'User:admin',
          KAFKA_OPTS: '-Xss1m -Djava.security.auth.login.config=/etc/kafka/secrets/jaas.conf'
        }
      }
    },
    volume: CONFLUENT_VOLUME,
    files: {
      '/etc/kafka/secrets/jaas.conf': `// Users\nKafkaServer {\n  ${PLAIN_MODULE} required\n  user_admin="a;{${SECRET}}"
        user_guest="${SECRET}";\n};\nClient { org.apache.zookeeper.server.auth.DigestLoginModule required; };\n`,
      '/etc/kafka/secrets/client.properties': `security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN
        sasl.jaas.config=${PLAIN_MODULE} required username="admin" password="a;{${SECRET}}";`
    },
    healthCheck:
      'kafka-topics --bootstrap-server kafka:9092 --command-config /etc/kafka/secrets/client.properties --list',
    clients: [
      { bootstrap: 'kafka:9092', settings: login('PLAIN', 'admin', `a;{${SECRET}}`) },
      { bootstrap: 'kafka:9092', settings: login('PLAIN', 'guest', SECRET), isRejected: true }
    ]
  },
  {
    name: 'Confluent, mTLS from the secrets directory and SASL_SSL from a variable',
    services: {
      kafka: {
        environment: {
          ...combinedNode('KAFKA'),
          KAFKA_LISTENERS: 'SSL://:9092,CONTROLLER://:9093,SASL_HOST://:9094',
          KAFKA_ADVERTISED_LISTENERS: 'SSL://kafka:9092,SASL_HOST://localhost:9094',
          KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: 'SSL:SSL,CONTROLLER:PLAINTEXT,SASL_HOST:SASL_SSL',
          KAFKA_INTER_BROKER_LISTENER_NAME: 'SSL',
          KAFKA_SSL_KEYSTORE_FILENAME: 'keystore.pem',
          KAFKA_SSL_KEY_CREDENTIALS: 'key_credentials',
          KAFKA_SSL_TRUSTSTORE_FILENAME: 'truststore.pem',
          KAFKA_SSL_CLIENT_AUTH: 'required',
          KAFKA_SSL_ENDPOINT_IDENTIFICATION_ALGORITHM: '',
          KAFKA_LISTENER_NAME_SASL__HOST_SASL_ENABLED_MECHANISMS: 'PLAIN',
          KAFKA_LISTENER_NAME_SASL__HOST_PLAIN_SASL_JAAS_CONFIG: `${PLAIN_MODULE} required \\\n user_app="${SECRET}";`
        },
        ports: { 9094: 9094 }
      }
    },
    volume: CONFLUENT_VOLUME,
    files: {
      '/etc/kafka/secrets/keystore.pem': encryptedKey + server.certificate,
      '/etc/kafka/secrets/key_credentials': `key-${SECRET}\n`,
      '/etc/kafka/secrets/truststore.pem': ca.certificate
    },
    healthCheck: 'bash -c "echo > /dev/tcp/localhost/9092"',
    clients: [
      { bootstrap: 'kafka:9092', settings: MTLS },
      { bootstrap: 'kafka:9092', settings: TLS, isRejected: true },
      {
        bootstrap: 'localhost:9094',
        settings: [...TLS, 'security.protocol=SASL_SSL', ...login('PLAIN', 'app', SECRET)]
      }
    ]
  },
  {
    name: 'Bitnami, one node as user 1001, beside a Kubernetes Service named kafka',
    services: {
      kafka: {
        environment: {
          ...combinedNode('KAFKA_CFG', 0, '0@kafka:9093'),
          KAFKA_ENABLE_KRAFT: 'yes',
          ALLOW_PLAINTEXT_LISTENER: 'yes',
          KAFKA_CFG_LISTENERS: 'PLAINTEXT://:9092,CONTROLLER://:9093',
          KAFKA_CFG_LISTENER_SECURITY_PROTOCOL_MAP: 'CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT',
          KAFKA_CFG_AUTO_CREATE_TOPICS_ENABLE: 'true',
          KAFKA_CFG_MAX_REQUEST_SIZE: '2000000',
          KAFKA_PORT: 'tcp://10.96.0.7:9092',
          KAFKA_PORT_9092_TCP_ADDR: '10.96.0.7',
          KAFKA_SERVICE_HOST: '10.96.0.7',
          KAFKA_SSL_SERVICE_PORT: '9094'
        }
      }
    },
    volume: BITNAMI_VOLUME,
    user: 1001,
    healthCheck: 'kafka-topics.sh --list --bootstrap-server 127.0.0.1:9092',
    clients: [{ bootstrap: 'kafka:9092' }]
  },
  {
    name: 'Bitnami, three nodes with SASL users for clients',
    services: threeNodes(id => ({
      environment: {
        ...combinedNode('KAFKA_CFG', id, VOTERS),
        KAFKA_KRAFT_CLUSTER_ID: 'abcdefghijklmnopqrstuv',
        KAFKA_CFG_LISTENERS: 'INTERNAL://:9092,CONTROLLER://:9093,CLIENT://:9094',
        KAFKA_CFG_ADVERTISED_LISTENERS: `INTERNAL://:9092,CLIENT://kafka-${id}:9094`,
        KAFKA_CFG_LISTENER_SECURITY_PROTOCOL_MAP: 'INTERNAL:PLAINTEXT,CONTROLLER:PLAINTEXT,CLIENT:SASL_PLAINTEXT',
        KAFKA_CFG_INTER_BROKER_LISTENER_NAME: 'INTERNAL',
        KAFKA_CLIENT_LISTENER_NAME: 'CLIENT',
        KAFKA_CLIENT_USERS: 'orders,billing',
        KAFKA_CLIENT_PASSWORDS: `1${SECRET},2${SECRET}`
      }
    })),
    volume: ['/bitnami', '/bitnami/kafka/data'],
    healthCheck: '/opt/bitnami/kafka/bin/kafka-topics.sh --bootstrap-server=localhost:9092 --describe',
    clients: [
      { bootstrap: 'kafka-1:9092' },
      { bootstrap: 'kafka-2:9094', settings: login('SCRAM-SHA-512', 'billing', `2${SECRET}`) },
      { bootstrap: 'kafka-3:9094', settings: login('PLAIN', 'orders', `1${SECRET}`) },
      { bootstrap: 'kafka-3:9094', settings: login('PLAIN', 'user', 'bitnami'), isRejected: true }
    ]
  },
  {
    name: 'Bitnami, TLS from mounted PEM files',
    services: {
      kafka: {
        environment: {
          ...combinedNode('KAFKA_CFG'),
          KAFKA_CFG_LISTENERS: 'SECURE://:9092,CONTROLLER://:9093',
          KAFKA_CFG_ADVERTISED_LISTENERS: 'SECURE://kafka:9092',
          KAFKA_CFG_LISTENER_SECURITY_PROTOCOL_MAP: 'SECURE:SSL,CONTROLLER:SSL',
          KAFKA_CFG_INTER_BROKER_LISTENER_NAME: 'SECURE',
          KAFKA_TLS_TYPE: 'PEM',
          KAFKA_CERTIFICATE_PASSWORD_FILE: '/run/secrets/key-password'
        }
      }
    },
    volume: BITNAMI_VOLUME,
    files: {
      '/opt/bitnami/kafka/config/certs/kafka.keystore.pem': server.certificate,
      '/opt/bitnami/kafka/config/certs/kafka.keystore.key': encryptedKey,
      '/opt/bitnami/kafka/config/certs/kafka.truststore.pem': ca.certificate,
      '/run/secrets/key-password': `key-${SECRET}`
    },
    healthCheck: 'nc -z kafka 9092',
    clients: [
      { bootstrap: 'kafka:9092', settings: MTLS },
      { bootstrap: 'kafka:9092', settings: TLS, isRejected: true }
    ]
  },
  {
    name: 'Confluent, three brokers beside ZooKeeper, with the one variable that they need',
    services: threeNodes(id => ({
      environment: {
        KAFKA_BROKER_ID: String(id),
        KAFKA_ZOOKEEPER_CONNECT: 'zookeeper:2181',
        KAFKA_ADVERTISED_LISTENERS: `PLAINTEXT://kafka-${id}:9092`,
        KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR: '3',
        STREAMBUS_CLUSTER_JOIN: 'kafka-1,kafka-2,kafka-3'
      }
    })),
    volume: CONFLUENT_VOLUME,
    healthCheck: 'cub kafka-ready -b localhost:9092 3 30',
    clients: [{ bootstrap: 'kafka-3:9092' }]
  },
  {
    name: 'Confluent, three nodes that bind to their host names',
    services: threeNodes(id => ({
      environment: {
        ...combinedNode('KAFKA', id, VOTERS),
        CLUSTER_ID: 'NjQxYmE3ZDAxZTc0NDU1Yg==',
        KAFKA_LISTENERS: `PLAINTEXT://kafka-${id}:29092,CONTROLLER://kafka-${id}:9093,EXTERNAL://0.0.0.0:9092`,
        KAFKA_ADVERTISED_LISTENERS: `PLAINTEXT://kafka-${id}:29092,EXTERNAL://localhost:909${id}`,
        KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: 'CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,EXTERNAL:PLAINTEXT',
        KAFKA_BROKER_RACK: `zone-${id}`
      },
      ports: { [`909${id}`]: 9092 }
    })),
    volume: CONFLUENT_VOLUME,
    healthCheck: 'kafka-broker-api-versions --bootstrap-server=localhost:9092 | grep "id: "',
    clients: [{ bootstrap: 'kafka-1:29092' }, { bootstrap: 'localhost:9092' }]
  }
]
