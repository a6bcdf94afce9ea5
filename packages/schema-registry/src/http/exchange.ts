// Requests and answers without a server: whoever has a socket hands them over.

import { RegistryRefused, refused } from '../refused.ts'
import { isObject, type Json, type JsonObject, member, numberOf, parseJson } from '../schema/json-text.ts'
import { parseSubject } from '../subject-name.ts'

type Grant = readonly [name: string, operations: readonly string[]]

/** The operations that a caller may perform. Subjects are named without their context. */
export interface RegistryRights {
  readonly cluster: readonly string[]
  readonly literals: readonly Grant[]
  /** For subjects that have no literal entry; the first that matches applies. */
  readonly prefixes: readonly Grant[]
}

export interface RegistryRequest {
  readonly method: string
  /** As it came, with its escapes; without the query. */
  readonly path: string
  readonly query: URLSearchParams
  readonly accept: string | undefined
  /** Empty when there is none. */
  readonly body: string
  /** Default: the caller may do everything. */
  readonly rights?: RegistryRights | undefined
}

export interface RegistryResponse {
  readonly status: number
  readonly contentType: string
  readonly text: string
  /** The pattern that the path has, for metrics. */
  readonly route: string
}

/** What a route sees of a request. */
export class Call {
  readonly query: URLSearchParams
  readonly #params: readonly string[]
  readonly #body: string
  readonly #rights: RegistryRights | undefined

  constructor(params: readonly string[], { query, body, rights }: Pick<RegistryRequest, 'query' | 'body' | 'rights'>) {
    this.#params = params
    this.query = query
    this.#body = body
    this.#rights = rights
  }

  may(operation: string, qualifiedSubject: string): boolean {
    if (this.#rights === undefined) return true
    const { literals, prefixes } = this.#rights
    const { subject } = parseSubject(qualifiedSubject)
    const grant = literals.find(([name]) => name === subject) ?? prefixes.find(([prefix]) => subject.startsWith(prefix))
    return grant?.[1].includes(operation) === true
  }

  mayOnCluster(operation: string): boolean {
    return this.#rights?.cluster.includes(operation) ?? true
  }

  /** What stands in the place of the path's first `:name`, second and so on. */
  param(index: number): string {
    return this.#params[index] ?? ''
  }

  flag(name: string): boolean {
    return this.query.get(name)?.toLowerCase() === 'true'
  }

  /** Null when the query does not have it. */
  integer(name: string): number | null {
    const value = this.query.get(name)
    return value !== null && /^-?\d+$/.test(value) ? Number(value) : null
  }

  /** `latest` is −1. Throws RegistryRefused. */
  version(index: number): number {
    const text = this.param(index).trim()
    if (text.toLowerCase() === 'latest' || text === '-1') return -1
    const version = /^\d+$/.test(text) ? Number(text) : 0
    if (version < 1 || version > 2 ** 31 - 1) throw refused.invalidVersion(text)
    return version
  }

  id(index: number): number {
    const text = this.param(index)
    if (!/^\d{1,10}$/.test(text)) throw new RegistryRefused(404, 'HTTP 404 Not Found')
    return Number(text)
  }

  /** Throws RegistryRefused. */
  body(): JsonObject {
    let json: Json
    try {
      json = parseJson(this.#body)
    } catch (error) {
      throw new RegistryRefused(400, `the body is not valid JSON: ${(error as Error).message}`)
    }
    if (!isObject(json)) throw new RegistryRefused(400, 'the body must be a JSON object')
    return json
  }

  /** A part of a long answer: `offset` and `limit`, which a negative number leaves out. */
  page<T>(items: readonly T[], limitMax = Number.POSITIVE_INFINITY): readonly T[] {
    const offset = Math.max(this.integer('offset') ?? 0, 0)
    const limit = this.integer('limit') ?? -1
    return items.slice(offset, offset + (limit > 0 && limit <= limitMax ? limit : limitMax))
  }
}

export function integerIn(body: JsonObject, key: string): number | null {
  const value = numberOf(member(body, key))
  return value !== null && Number.isInteger(value) ? value : null
}

export function textIn(body: JsonObject, key: string): string | null {
  const value = member(body, key)
  return typeof value === 'string' ? value : null
}

const CONTENT_TYPES = [
  'application/vnd.schemaregistry.v1+json',
  'application/vnd.schemaregistry+json',
  'application/json'
]

/** The first that the client names; the registry's own when it names none. */
export function contentTypeFor(accept: string | undefined): string {
  return CONTENT_TYPES.find(type => accept?.includes(type) === true) ?? (CONTENT_TYPES[0] as string)
}
