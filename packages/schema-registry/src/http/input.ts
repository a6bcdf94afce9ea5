// The input that the registry's routes take, and the further input that Confluent's clients need them to tolerate.
import {
  type Fields,
  inputProblem,
  matching,
  type Parameter,
  REPEATABLE,
  type RouteInput,
  type Shape,
  TEXT
} from '@streambus/base/route-input'
import { RegistryError } from '../errors.ts'

/** Clients that format their own URLs write an absent option in their language's spelling. */
const UNSET = /^(|false|none|null|undefined)$/i
const FLAG = matching(/^(true|false|none|null|undefined)$/i, 'true or false')
const INTEGER = matching(/^(-?\d+|none|null|undefined)$/i, 'an integer')
const UNSUPPORTED_FILTER = matching(UNSET, 'omitted, because this filter is not supported')

const PARAMETERS = {
  defaultToGlobal: FLAG,
  deleted: FLAG,
  deletedAsNegative: FLAG,
  deletedOnly: FLAG,
  fetchMaxId: FLAG,
  force: FLAG,
  import: FLAG,
  latestOnly: FLAG,
  normalize: FLAG,
  permanent: FLAG,
  recursive: FLAG,
  verbose: FLAG,
  limit: INTEGER,
  offset: INTEGER,
  contextPrefix: TEXT,
  format: TEXT,
  referenceFormat: TEXT,
  subject: TEXT,
  subjectPrefix: TEXT,
  key: REPEATABLE,
  value: REPEATABLE,
  associationType: UNSUPPORTED_FILTER,
  lifecycle: UNSUPPORTED_FILTER,
  resourceType: UNSUPPORTED_FILTER,
  ruleType: UNSUPPORTED_FILTER
} as const satisfies Record<string, Parameter>

export type ParameterName = keyof typeof PARAMETERS

/** What a route declares of its input. */
export interface DeclaredInput {
  readonly method: 'GET' | 'POST' | 'PUT' | 'DELETE'
  /** A POST that changes nothing. */
  readonly isLookup?: true
  /** The query parameters of a change. Default: none. */
  readonly parameters?: readonly ParameterName[]
  /** Default: the route takes no body. */
  readonly body?: Shape
}

/** franz-go adds its options to every request of an operation. These cannot be meant to narrow a change. */
const SHARED_OPTIONS: readonly string[] = [
  'defaultToGlobal',
  'deleted',
  'fetchMaxId',
  'force',
  'format',
  'normalize',
  'verbose'
]

const METADATA: Fields = { tags: 'any', properties: 'any', sensitive: ['string'] }
const RULE_SET: Fields = { migrationRules: ['any'], domainRules: ['any'], encodingRules: ['any'], enableAt: 'any' }

export const SCHEMA_BODY: Fields = {
  schema: 'string',
  schemaType: 'string',
  references: [{ name: 'string', subject: 'string', version: 'integer' }],
  metadata: METADATA,
  ruleSet: RULE_SET,
  id: 'integer',
  version: 'integer',
  // Clients and migration scripts post a response again.
  subject: 'any',
  guid: 'any',
  ts: 'any',
  deleted: 'any',
  // `schemaRequest` rejects these as unsupported.
  schemaTagsToAdd: 'any',
  schemaTagsToRemove: 'any',
  propagateSchemaTags: 'any'
}

export const CONFIG_BODY: Fields = {
  compatibility: 'any',
  compatibilityLevel: 'any',
  compatibilityPolicy: 'any',
  compatibilityGroup: 'string',
  alias: 'string',
  normalize: 'boolean',
  validateNewSchemas: 'any',
  validateFields: 'boolean',
  validateRules: 'boolean',
  defaultMetadata: METADATA,
  overrideMetadata: METADATA,
  defaultRuleSet: RULE_SET,
  overrideRuleSet: RULE_SET,
  // Mirrors copy it from Confluent's registry. It concerns encryption keys, of which this registry has none.
  aliasForDeks: 'any'
}

/** Throws RegistryError for input that the route does not take. */
export function checkInput(
  route: DeclaredInput,
  request: { readonly query: URLSearchParams; readonly body: string }
): void {
  const problem = inputProblem(inputOf(route), request)
  if (problem !== null) throw new RegistryError(400, problem.message)
}

/**
 * A read tolerates any unknown parameter, as in Confluent's registry: the Python client sends some that Confluent's
 * lacks too, and new serializers add others. A change tolerates only those that ask for nothing.
 */
function inputOf({ method, isLookup, parameters = [], body }: DeclaredInput): RouteInput {
  const bodyInput = body === undefined ? {} : { body }
  if (method === 'GET' || isLookup === true) return { ...bodyInput, query: PARAMETERS, toleratesParameter: () => true }
  return {
    ...bodyInput,
    query: Object.fromEntries(parameters.map(name => [name, PARAMETERS[name]])),
    toleratesParameter: (name, value) => UNSET.test(value) || SHARED_OPTIONS.includes(name)
  }
}
