// Registry requests, responses and the route interface, independent of the HTTP server.
import { errors, RegistryError } from '../errors.ts'
import type { Registry } from '../registry/registry.ts'
import { isObject, type Json, type JsonObject, member, numberOf, parseJson } from '../schema/json-text.ts'
import type { RegistryState } from '../state.ts'
import { normalizeSubject, parseSubject, relativeTo } from '../subject-name.ts'
import type { DeclaredInput, ParameterName } from './input.ts'

type Grant = readonly [name: string, operations: readonly string[]]

/** The operations that a caller may perform. Subjects are named without their context. */
export interface RegistryPermissions {
  readonly cluster: readonly string[]
  readonly literals: readonly Grant[]
  /** Prefixed grants, for subjects without a literal grant. The first matching prefix applies. */
  readonly prefixes: readonly Grant[]
}

export interface RegistryRequest {
  readonly method: string
  /** The URL path, still percent-encoded and without the query. */
  readonly path: string
  readonly query: URLSearchParams
  readonly accept: string | undefined
  /** Empty if the request has no body. */
  readonly body: string
  /** The caller's permissions. If absent, every operation is allowed. */
  readonly rights?: RegistryPermissions | undefined
  /** Whether a new schema's id is derived from its GUID, because another registry is assigning the next ids. */
  readonly hashesIds?: boolean
}

export interface RegistryResponse {
  readonly status: number
  readonly contentType: string
  readonly text: string
  /** The route pattern, for metrics. */
  readonly route: string
}

/** A request as a route handler sees it. */
export class RouteRequest {
  readonly query: URLSearchParams
  readonly hashesIds: boolean
  readonly #params: readonly string[]
  readonly #body: string
  readonly #permissions: RegistryPermissions | undefined

  constructor(
    params: readonly string[],
    { query, body, rights, hashesIds = false }: Omit<RegistryRequest, 'method' | 'path' | 'accept'>
  ) {
    this.#params = params
    this.query = query
    this.hashesIds = hashesIds
    this.#body = body
    this.#permissions = rights
  }

  isAllowed(operation: string, qualifiedSubject: string): boolean {
    if (this.#permissions === undefined) return true
    const { literals, prefixes } = this.#permissions
    const { subject } = parseSubject(qualifiedSubject)
    const grant = literals.find(([name]) => name === subject) ?? prefixes.find(([prefix]) => subject.startsWith(prefix))
    return grant?.[1].includes(operation) === true
  }

  isAllowedOnCluster(operation: string): boolean {
    return this.#permissions?.cluster.includes(operation) ?? true
  }

  /** The path parameter at this index. */
  param(index: number): string {
    return this.#params[index] ?? ''
  }

  flag(name: ParameterName): boolean {
    return this.query.get(name)?.toLowerCase() === 'true'
  }

  /** Parses a query parameter as an integer. Returns null if it is unset. */
  integer(name: ParameterName): number | null {
    const value = this.query.get(name)
    return value !== null && /^-?\d+$/.test(value) ? Number(value) : null
  }

  /** Parses a path parameter as a version; `latest` is −1. Throws RegistryError. */
  version(index: number): number {
    const text = this.param(index).trim()
    if (text.toLowerCase() === 'latest' || text === '-1') return -1
    const version = /^\d+$/.test(text) ? Number(text) : 0
    if (version < 1 || version > 2 ** 31 - 1) throw errors.invalidVersion(text)
    return version
  }

  id(index: number): number {
    const text = this.param(index)
    if (!/^\d{1,10}$/.test(text)) throw new RegistryError(404, `'${text}' is not a schema id`)
    return Number(text)
  }

  /** Parses the request body. Throws RegistryError unless it is a JSON object. */
  body(): JsonObject {
    let json: Json
    try {
      json = parseJson(this.#body)
    } catch (error) {
      throw new RegistryError(400, `the body is not valid JSON: ${(error as Error).message}`)
    }
    if (!isObject(json)) throw new RegistryError(400, 'the body must be a JSON object')
    return json
  }

  /** Applies the `offset` and `limit` parameters. Negative values are ignored. */
  page<T>(items: readonly T[], limitMax = Number.POSITIVE_INFINITY): readonly T[] {
    const offset = Math.max(this.integer('offset') ?? 0, 0)
    const limit = this.integer('limit') ?? -1
    return items.slice(offset, offset + (limit > 0 && limit <= limitMax ? limit : limitMax))
  }
}

export function integerMember(body: JsonObject, key: string): number | null {
  const value = numberOf(member(body, key))
  return value !== null && Number.isInteger(value) ? value : null
}

const CONTENT_TYPES = [
  'application/vnd.schemaregistry.v1+json',
  'application/vnd.schemaregistry+json',
  'application/json'
]

/** The first supported type that `Accept` lists; the registry's own type by default. */
export function contentTypeFor(accept: string | undefined): string {
  return CONTENT_TYPES.find(type => accept?.includes(type) === true) ?? (CONTENT_TYPES[0] as string)
}

/** The subject in the request path, or its target if the subject is an alias. */
export function subjectOf(call: RouteRequest, state: RegistryState): string {
  const subject = normalizeSubject(call.param(0))
  const alias = state.config(subject)?.['alias']
  return typeof alias === 'string' && alias !== '' ? relativeTo(subject, alias) : subject
}

/** Request events, for metrics. */
export interface RegistryReporter {
  schemaRegistered(): void
  compatibilityChecked(level: string, isCompatible: boolean): void
  schemaLookedUp(isFound: boolean): void
}

export interface RouteContext {
  readonly registry: Registry
  readonly reporter: RegistryReporter
  readonly clusterId: () => string
  readonly version: string
}

/** A JSON value, `plain` text that is sent verbatim, or null for an empty body. */
export type ResponseBody = Json | { readonly plain: string }

export interface RegistryRoute extends DeclaredInput {
  /** The path pattern, in which `:name` matches one segment. */
  readonly path: string
  readonly handle: (call: RouteRequest) => Promise<ResponseBody>
}
