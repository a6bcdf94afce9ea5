// Lists the folders that may import each third-party library; tools/layers.ts checks them.
export const LIBRARIES: Readonly<Record<string, readonly string[]>> = {
  '@opentelemetry/api': ['packages/broker/src/observability/traces/span-exporter.ts'],
  '@opentelemetry/sdk-trace': ['packages/broker/src/observability/'],
  '@opentelemetry/otlp-exporter-base': ['packages/broker/src/observability/traces/span-exporter.ts'],
  '@opentelemetry/otlp-exporter-base/node-http': ['packages/broker/src/observability/traces/span-exporter.ts'],
  '@opentelemetry/otlp-transformer': ['packages/broker/src/observability/traces/span-exporter.ts'],
  '@opentelemetry/resources': ['packages/broker/src/observability/traces/span-exporter.ts'],
  'prom-client': ['packages/metrics/', 'packages/testkit/'],
  preact: ['packages/console/browser/'],
  '@preact/signals': ['packages/console/browser/'],
  htm: ['packages/console/browser/'],
  uplot: ['packages/console/browser/'],
  msgpackr: [
    'packages/broker/src/metadata/',
    'packages/broker/src/rpc/',
    'packages/raft/src/storage/',
    'packages/raft/src/transport/',
    'packages/tiered-storage/src/cut-format.ts',
    'packages/console/src/records/'
  ],
  aws4: ['packages/tiered-storage/src/stores/', 'tests/remote/'],
  '@aws-sdk/credential-provider-node': ['packages/tiered-storage/src/stores/'],
  '@aws-sdk/credential-provider-ini': ['packages/tiered-storage/src/stores/'],
  '@smithy/core': ['packages/tiered-storage/src/stores/'],
  'node-forge': ['packages/base/src/node/keystore/', 'tests/security/'],
  level: ['packages/broker/src/http/history/level-backend.ts'],
  jose: ['packages/broker/', 'tests/compat/'],
  '@bufbuild/protobuf': ['packages/schema-registry/'],
  ajv: ['packages/schema-registry/'],
  'ajv-draft-04': ['packages/schema-registry/'],
  avsc: ['packages/schema-registry/'],
  protobufjs: ['packages/schema-registry/'],
  pino: [
    'packages/broker/src/observability/',
    'packages/broker/src/broker.ts',
    'packages/broker/src/main.ts',
    'packages/cli/'
  ],
  'pino-pretty': ['packages/cli/'],
  yaml: ['packages/apply/src/file/', 'packages/broker/src/config/', 'tests/', 'tools/'],
  commander: ['packages/cli/'],
  '@bomb.sh/tab': ['packages/cli/']
}
