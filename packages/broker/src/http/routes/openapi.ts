// GET /openapi.json: the OpenAPI document of the admin API.

import { loadOnce } from '@streambus/base'
import type { Fields } from '@streambus/base/json-schema'
import { EVENT_KINDS, SUBJECT_KINDS } from '@streambus/diagnosis/history'
import { TRANSACTION_STATES } from '../../coordinator/transaction/transaction-reporter.ts'
import { LOG_LEVELS } from '../../observability/logs/log.ts'
import { STATUSES } from '../../observability/metrics/lag.ts'
import { CHECK_STATES } from '../health.ts'
import { json, PAGE_LIMIT_MAX, type Route } from '../route.ts'
import { isOpenPath } from '../users.ts'
import { DEFAULT_SECONDS, SECONDS_MAX } from './diagnostics.ts'
import { LOGGER_NAME } from './log-level.ts'
import { VALUES_MAX } from './metrics-detailed.ts'
import { CAUSE_PATTERN, NAME_LENGTH_MAX, SILENCE_MS_MAX } from './notifications.ts'

/**
 * The first request loads the code in openapi/. That code gets the broker's values as arguments: if it imported them,
 * the bundler would move their modules into separate files, and every start would load more files.
 */
export function openApiRoute(routes: () => readonly Route[], version: string): Route {
  return {
    method: 'GET',
    path: '/openapi.json',
    summary: 'the OpenAPI 3.1 document of the admin API',
    input: 'unchecked',
    handle: loadOnce(async () => {
      const { openApiDocument } = await import('../openapi/document.ts')
      return json(200, openApiDocument({ routes: routes(), version, isOpenPath, valueSchemas: valueSchemas() }))
    })
  }
}

function valueSchemas(): Fields {
  const namedKinds = SUBJECT_KINDS.filter(kind => kind !== 'cluster').join('|')
  return {
    CheckState: { type: 'string', enum: CHECK_STATES },
    EventKind: { type: 'string', enum: EVENT_KINDS },
    LagStatus: { type: 'string', enum: STATUSES },
    LogLevel: { type: 'string', enum: LOG_LEVELS },
    TransactionState: { type: 'string', enum: TRANSACTION_STATES },
    PageLimit: { type: 'integer', minimum: 1, maximum: PAGE_LIMIT_MAX, default: PAGE_LIMIT_MAX },
    DiagnosticSeconds: { type: 'integer', minimum: 1, maximum: SECONDS_MAX, default: DEFAULT_SECONDS },
    NamePatterns: { type: 'array', items: { type: 'string', minLength: 1 }, minItems: 1, maxItems: VALUES_MAX },
    LoggerName: { type: 'string', pattern: LOGGER_NAME.source },
    HistorySubject: { type: 'string', pattern: `^(cluster|(${namedKinds}):.+)$` },
    SilenceSubject: {
      type: 'string',
      pattern: '^(cluster|broker:[0-9]+|(topic|group|queue|transaction|client):.+)$',
      maxLength: NAME_LENGTH_MAX
    },
    SilenceCause: { type: 'string', pattern: CAUSE_PATTERN.source },
    SilenceDuration: { type: 'number', minimum: 0, maximum: SILENCE_MS_MAX }
  }
}
