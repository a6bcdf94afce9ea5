// Defines the metrics of the schema registry.
import { counter, gauge, histogram, ownedBy } from '../definition.ts'

const owner = { scope: 'owner' } as const
const request = { labels: ['route', 'status'], whenEmpty: ['', ''] } as const

export const schemaMetrics = ownedBy('schemas', {
  schemaSubjects: gauge(
    'streambus_schema_subjects',
    'Subjects in the schema registry. Reported by the leader of _schemas.',
    owner
  ),
  schemas: gauge('streambus_schemas', 'Schemas in the registry, by type. Reported by the leader of _schemas.', {
    ...owner,
    labels: ['type'],
    whenEmpty: ['AVRO']
  }),
  schemaRequests: counter(
    'streambus_schema_requests_total',
    'Schema registry requests, by route and HTTP status.',
    request
  ),
  schemaRequestDuration: histogram('streambus_schema_request_seconds', 'Duration of requests to the schema registry.', {
    ...request,
    buckets: 'requestSeconds'
  }),
  schemaCompatibilityChecks: counter(
    'streambus_schema_compatibility_checks_total',
    'Compatibility checks of a schema against earlier versions of its subject.',
    { labels: ['level', 'result'], whenEmpty: ['BACKWARD', 'compatible'] }
  ),
  schemaCache: counter('streambus_schema_cache_total', 'Schema lookups by id: found (hit) or unknown (miss).', {
    labels: ['result'],
    whenEmpty: ['hit']
  }),
  schemaRegistryLeader: gauge(
    'streambus_schema_registry_leader',
    '1 on the leader of _schemas, which handles registrations; 0 elsewhere.'
  ),
  schemaIdFailures: counter(
    'streambus_schema_id_validation_failures_total',
    'Batches rejected by broker-side schema validation.',
    { labels: ['topic'], whenEmpty: [''], cardinality: 'T' }
  )
})
