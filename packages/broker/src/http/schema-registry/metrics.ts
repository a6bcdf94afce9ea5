// Reports what the schema registry does to the metrics and the log.
import type { BrokerMetrics } from '@streambus/metrics'
import type { Log } from '../../observability/logs/log.ts'
import type { RepeatedLines } from '../../observability/logs/repeated-lines.ts'
import type { BatchChecksReporter } from './batch-checks.ts'
import type { SchemaApi, SchemaReporter } from './schema-api.ts'

const SCHEMA_TYPES = ['AVRO', 'JSON', 'PROTOBUF']

export function bindSchemas(
  { cells }: BrokerMetrics,
  log: Log,
  repeated: RepeatedLines
): SchemaReporter & BatchChecksReporter {
  // Each conflict is logged once, although the topic is replayed after every leader change.
  const loggedConflicts = new Set<string>()
  const countValidation = (isValid: boolean): void => {
    cells.schemaValidations.add(1)
    if (!isValid) cells.schemaValidationErrors.add(1)
  }
  return {
    responded(route, status, durationMs) {
      cells.schemaRequests.child(route, String(status)).add(1)
      cells.schemaRequestDuration.child(route, String(status)).observe(durationMs / 1000)
    },
    batchChecked(topic, isValid) {
      countValidation(isValid)
      if (!isValid) cells.schemaIdFailures.child(topic).add(1)
    },
    schemaRegistered: () => cells.schemasRegistered.add(1),
    compatibilityChecked(level, isCompatible) {
      cells.schemaCompatibilityChecks.child(level, isCompatible ? 'compatible' : 'incompatible').add(1)
      countValidation(isCompatible)
    },
    schemaLookedUp: isFound => cells.schemaCache.child(isFound ? 'hit' : 'miss').add(1),
    corruptRecord: (offset, error) =>
      log.error('skipped an unreadable record in _schemas', {
        event: 'schema_record_damaged',
        offset,
        err: error
      }),
    conflict({ message, id, ...location }) {
      if (!loggedConflicts.has(message)) log.error(message, { event: 'schema_id_conflict', schema_id: id, ...location })
      loggedConflicts.add(message)
    },
    countFailed(error) {
      const fields = { event: 'schemas_unreadable', err: error }
      repeated.remind('schemas-unreadable', {
        log,
        level: 'error',
        message: 'the schema registry cannot be read',
        fields
      })
    },
    bug: error => log.error('the schema registry failed', { event: 'schema_registry_failed', err: error })
  }
}

/** Updates the numbers of schemas and subjects before each scrape. */
export function observeSchemas(metrics: BrokerMetrics, api: Pick<SchemaApi, 'count'>): void {
  const { schemas, schemaSubjects, schemaRegistryLeader } = metrics.cells
  let counts: Awaited<ReturnType<SchemaApi['count']>> = null
  metrics.beforeCollect(async () => {
    counts = await api.count()
  })
  metrics.beforeRender(() => {
    schemaRegistryLeader.set(counts === null ? 0 : 1)
    // Brokers other than the registry's leader report 0, so that a former leader does not keep stale counts.
    schemaSubjects.set(counts?.subjects ?? 0)
    for (const type of SCHEMA_TYPES) schemas.child(type).set(counts?.schemas.get(type) ?? 0)
  })
}
