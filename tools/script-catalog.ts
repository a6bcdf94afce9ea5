// Lists the scripts behind `npm run test:long NAME` and `npm run bench NAME`. Each script prints its own `--help`.
export interface Script {
  readonly name: string
  /** Relative to the repository root. */
  readonly file: string
  readonly summary: string
  /** Passed before the caller's arguments, which may override them. */
  readonly args: readonly string[]
}

export interface Catalog {
  readonly scripts: readonly Script[]
  /** The name of the script that runs when none is given. */
  readonly fallback?: string
}

function script(name: string, command: string, summary: string): Script {
  const [file = '', ...args] = command.split(' ')
  return { name, file, summary, args }
}

const LONG_TESTS: readonly Script[] = [
  script('gate', 'tests/campaigns/main.ts --tier gate', 'the release gate: all campaigns except the periodic ones'),
  script('due', 'tests/campaigns/main.ts --tier due', 'the periodic campaigns whose inputs have changed'),
  script('all', 'tests/campaigns/main.ts', 'all of the following within a time budget, with new seeds'),
  script('compat', 'tests/clients/compat/main.ts', 'real Kafka clients and tools, also with TLS and SASL'),
  script(
    'admin-tools',
    'tests/clients/compat/admin-tools/main.ts',
    "Kafka's admin tools on StreamBus and Apache Kafka"
  ),
  script('security', 'tests/clients/security/main.ts', 'the same security settings on StreamBus and Apache Kafka'),
  script(
    'migration',
    'tests/clients/migration/main.ts',
    'the migration guides: from Apache Kafka and back, with broker kills'
  ),
  script('registry', 'tests/clients/registry/main.ts', 'real schema registry clients, and generated schema pairs'),
  script('http', 'tests/clients/http/main.ts', 'the HTTP gateway with Chromium, nginx and real senders, under kills'),
  script('registry-interop', 'packages/schema-registry/test/interop/main.ts', 'Avro and Protobuf reference libraries'),
  script('json-schema', 'packages/schema-registry/test/json-suite/main.ts', 'the JSON Schema Test Suite'),
  script('fuzz', 'tests/stress/fuzz/main.ts', 'malformed requests'),
  script(
    'pre-auth',
    'tests/stress/fuzz/main.ts --before-login --frames 1000000',
    'malformed requests before authentication'
  ),
  script('chaos', 'tests/stress/chaos/main.ts', 'oversized requests and file descriptor exhaustion'),
  script(
    'applications',
    'tests/clients/applications/main.ts',
    "planted application bugs that the testkit's chaos must find"
  ),
  script('compaction', 'tests/stress/compaction/main.ts', '10,000 compaction rounds in one broker process'),
  script('leaks', 'tests/stress/leaks/main.ts', '1,000 starts and stops of test brokers: no memory or handle may leak'),
  script(
    'soak',
    'tests/stress/soak/main.ts',
    'three brokers under load for an hour: flat memory, no election or ISR change'
  ),
  script(
    'ageing',
    'tests/stress/ageing/main.ts',
    'a year with moving clocks: memory, files and restart times level off'
  ),
  script('crash', 'packages/storage-log/test/crash/main.ts', 'simulated power loss at every write and fsync of a log'),
  script('model', 'packages/storage-log/test/model/main.ts', 'a log against an in-memory model'),
  script('planted', 'tests/mutation/mutants/main.ts --planted', 'the mutants that name a test, which must kill them'),
  script(
    'mutants',
    'tests/mutation/mutants/main.ts',
    'mutation testing: random seeds must notice changed safety conditions'
  ),
  script(
    'durability',
    'tests/faults/durability/main.ts',
    'a real broker under kill -9, full disks, fsync errors, power loss'
  ),
  script('exactly-once', 'tests/clients/exactly-once/main.ts', 'transactional clients while brokers are killed'),
  script(
    'producer-faults',
    'tests/clients/producer-faults/main.ts',
    'real producers with a fault at each of their requests'
  ),
  script(
    'failover',
    'tests/faults/failover/main.ts',
    'real producers during broker, network and disk faults, and upgrades'
  ),
  script('failover-groups', 'tests/faults/failover/read-main.ts', 'real consumer groups while brokers fail'),
  script('failover-many', 'tests/faults/failover/many-main.ts', 'failover with thousands of partitions'),
  script('upgrade', 'tests/releases/upgrade/main.ts', 'rolling upgrades and rollbacks of earlier releases, under load'),
  script(
    'kafka-suites',
    'tests/clients/kafka-suites/main.ts',
    "Apache Kafka's own test programs, while brokers are killed"
  ),
  script('safety', 'tests/faults/safety/main.ts', 'full restarts of three real brokers, one with corrupted files'),
  script(
    'queues',
    'tests/faults/queues/main.ts',
    'job queues on five real brokers, while brokers and workers are killed'
  ),
  script(
    'disaster',
    'tests/faults/disaster/main.ts',
    'three real brokers lose all disks, and are restored from a bucket'
  ),
  script('minio', 'tests/faults/remote/minio-main.ts', 'tiered storage and restore against a real MinIO'),
  script('raft-kills', 'packages/raft/test/process/main.ts', 'three Raft processes under kill -9'),
  script('raft', 'packages/raft/test/sim/main.ts', 'simulation: a Raft cluster'),
  script('cluster-sim', 'tests/sim/cluster/main.ts', 'simulation: whole brokers under faults and admin operations'),
  script('safety-sim', 'tests/sim/cluster/main.ts --scenario safety', 'another name for cluster-sim'),
  script('remote-sim', 'tests/sim/cluster/main.ts --scenario remote', 'simulation: cluster-sim with an object store'),
  script('diagnosis-sim', 'tests/sim/cluster/main.ts --scenario diagnosis', 'simulation: the diagnosis under faults'),
  script('incidents-sim', 'tests/sim/cluster/main.ts --scenario incidents', 'simulation: generated incidents'),
  script('mirror-sim', 'tests/sim/cluster/main.ts --scenario mirror', 'simulation: a mirror between two clusters'),
  script('groups-sim', 'tests/sim/cluster/main.ts --scenario groups', 'simulation: cluster-sim with a consumer group'),
  script(
    'transactions',
    'tests/sim/cluster/main.ts --scenario transactions',
    'simulation: cluster-sim with read-process-write'
  ),
  script('queues-sim', 'tests/sim/cluster/main.ts --scenario queues', 'simulation: cluster-sim with job queues'),
  script(
    'registry-sim',
    'tests/sim/cluster/main.ts --scenario registry',
    'simulation: cluster-sim with the schema registry'
  ),
  script('http-sim', 'tests/sim/cluster/main.ts --scenario http', 'simulation: cluster-sim with the HTTP gateway'),
  script(
    'observability',
    'tests/monitoring/observability/main.ts',
    'metrics, dashboards and alerts in a real Prometheus'
  ),
  script(
    'incidents',
    'tests/monitoring/incidents/main.ts',
    'the diagnosis and the pages for incidents and healthy workloads'
  ),
  script(
    'notifications',
    'tests/monitoring/notifications/main.ts',
    'what Slack, PagerDuty, Alertmanager and a webhook receive'
  ),
  script('stack', 'tests/delivery/stack/main.ts', 'the Docker image and the Compose, Prometheus and Kubernetes files'),
  script(
    'kubernetes',
    'tests/delivery/kubernetes/main.ts',
    'the Helm chart against a real API server, with real brokers'
  ),
  script('examples', 'tests/delivery/examples/main.ts', 'the tutorial, and the examples in Node, Python, Java and Go'),
  script(
    'embedded',
    'tests/faults/embedded/main.ts',
    'an embedded job queue, while the application and the broker are killed'
  ),
  script(
    'deploys',
    'tests/delivery/deploys/main.ts',
    'an embedded broker, deployed under load with pm2, Next.js and more'
  ),
  script('package', 'tests/delivery/package/main.ts', 'the packed package with each package manager and Node version'),
  script('platforms', 'tests/delivery/platforms/main.ts', 'the packed package on Wine, arm64 and other Nodes; Docker')
]

const BENCHMARKS: readonly Script[] = [
  script('broker', 'bench/main.ts', 'throughput, latency and footprint, against a bare Node server'),
  script('kafka', 'bench/kafka/main.ts', 'throughput and latency, against a running Apache Kafka'),
  script('scale', 'bench/scale/main.ts', 'latency while a cluster grows from three brokers to five, and back'),
  script('partitions', 'bench/partitions/main.ts', 'creating, idling and failing over 5,000 partitions, against Kafka'),
  script('idle', 'bench/idle/main.ts', 'the CPU time, memory and periodic tasks of an idle broker'),
  script('services', 'bench/services/main.ts', 'small keyed records on three brokers, against Kafka and bare Node'),
  script('groups', 'bench/groups/main.ts', 'consumer group joins, rebalances, heartbeats and commits'),
  script('queues', 'bench/queues/main.ts', 'job queues, against Apache Kafka and BullMQ'),
  script('mirror', 'bench/mirror/main.ts', 'a mirror of a running Apache Kafka, against MirrorMaker 2'),
  script('recovery', 'bench/recovery/main.ts', 'topic restore from MinIO, and undelete'),
  script('remote', 'bench/remote/main.ts', 'tiered storage and the continuous backup, on MinIO'),
  script('transactions', 'bench/transactions/main.ts', 'many transactional ids and open transactions'),
  script('ageing', 'bench/ageing/main.ts', 'a million producer ids, and a failover after a week of offset commits'),
  script('storage', 'bench/storage/main.ts', 'the storage engine, against plain file operations'),
  script('clients', 'bench/overhead/clients.ts', 'the CPU and memory cost of client accounting'),
  script('overhead', 'bench/overhead/main.ts', 'the CPU cost of metrics'),
  script('scrape', 'bench/scrape/main.ts', 'a scrape of more than 50,000 series'),
  script('lag', 'bench/lag/main.ts', 'cluster-wide lag with 1,000 groups and 10,000 partitions'),
  script('console', 'bench/console/main.ts', 'the console in Chromium, with 10,000 topics'),
  script('schemas', 'bench/schemas/main.ts', 'the schema registry with 10,000 subjects'),
  script('http', 'bench/http/main.ts', "the HTTP gateway's POST rate and fan-out, against a bare Node server"),
  script('tls', 'bench/tls.ts', 'the CPU cost of TLS'),
  script('raft', 'packages/raft/bench/main.ts', 'Raft proposals per second and failover time, against etcd'),
  script('apply', 'bench/apply.ts', '`streambus apply` with 1,000 topics'),
  script('embedded', 'bench/embedded.ts', 'startup and memory of an embedded broker'),
  script('testkit', 'bench/testkit/main.ts', 'startup of in-memory test brokers and clusters'),
  script('micro', 'bench/micro-main.ts', 'microbenchmarks of checksums, codecs and other primitives'),
  script('cores', 'bench/cores.ts', 'batch validation in a worker thread, against the event loop'),
  script('profile', 'bench/profile.ts', 'a CPU profile of the broker under one workload')
]

/** Keyed by npm script name. */
export const CATALOGS: Readonly<Record<string, Catalog>> = {
  'test:long': { scripts: LONG_TESTS },
  bench: { scripts: BENCHMARKS, fallback: 'broker' }
}
