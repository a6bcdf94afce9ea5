// Keeps a new or deposed leader of `_schemas` from denying a registration that another leader has acknowledged.
import type { RegistryRequest, RegistryResponse } from '@streambus/schema-registry'
import { refusal, type SchemaApi } from './schema-api.ts'
import type { SchemaTopic } from './topic-log.ts'

const NOT_FOUND = 404

/**
 * Keeps a new or deposed leader of `_schemas` from denying a registration that another leader has acknowledged. Only a
 * 404 costs a round trip to the controller: deserializers treat 404 as final, and retry 503.
 */
export async function handleAsLeader(
  topic: Pick<SchemaTopic, 'awaitEnd' | 'isEndKnown' | 'isComplete'>,
  api: Pick<SchemaApi, 'handle'>,
  request: RegistryRequest
): Promise<RegistryResponse> {
  await topic.awaitEnd()
  const { isEndKnown } = topic
  const response = await api.handle(request)
  if (response.status !== NOT_FOUND || response.route === 'unmatched') return response
  if (isEndKnown && (await topic.isComplete())) return response
  return refusal(503, 'this broker cannot confirm that it has all records of _schemas: try again')
}
