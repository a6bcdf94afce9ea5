// Fills in what a request omits from the subject's latest version and its config.
import { errors } from '../errors.ts'
import { mergeMetadata, mergeRuleSets, versionIn, withVersion } from '../log/contract.ts'
import type { JsonObject } from '../schema/json-text.ts'
import type { RegistryState } from '../state.ts'
import type { SchemaRequest } from './parsed-schemas.ts'
import { configInScope } from './settings.ts'

/** Each part of the data contract is merged from three layers, of which later ones win. */
const CONTRACT = {
  metadata: { below: 'defaultMetadata', above: 'overrideMetadata', merge: mergeMetadata },
  ruleSet: { below: 'defaultRuleSet', above: 'overrideRuleSet', merge: mergeRuleSets }
} as const

/** The request with the metadata and rules that a registration would store. */
export function inheritContract(state: RegistryState, subject: string, request: SchemaRequest): SchemaRequest {
  const config = configInScope(state, subject) as Partial<Record<string, JsonObject>>
  const layered = (part: keyof typeof CONTRACT): JsonObject | null => {
    const { below, above, merge } = CONTRACT[part]
    const layers = [config[below], request[part] ?? state.latest(subject)?.[part], config[above]]
    return layers.reduce<JsonObject | null>((merged, layer = null) => merge(merged, layer), null)
  }
  return { ...request, metadata: layered('metadata'), ruleSet: layered('ruleSet') }
}

/** A request without a schema changes only the contract. Throws RegistryError. */
export function inheritText(state: RegistryState, subject: string, request: SchemaRequest): SchemaRequest {
  const source = request.schema.trim() === '' ? state.latest(subject) : request
  if (source === undefined) throw errors.invalidSchema('the request has no schema')
  return { ...request, schemaType: source.schemaType, schema: source.schema, references: source.references }
}

/** A subject that has once asked for numbered metadata keeps the number current. */
export function numbered(request: SchemaRequest, version: number): SchemaRequest {
  const isNumbered = request.version !== 0 || versionIn(request.metadata) !== undefined
  return isNumbered ? { ...request, metadata: withVersion(request.metadata, version) } : request
}
