// A test client that calls an in-memory registry without a socket.
import { RegistryApi } from '../src/http/api.ts'
import type { RegistryReporter } from '../src/http/exchange.ts'
import { Registry } from '../src/registry/registry.ts'
import type { Json } from '../src/schema/json-text.ts'
import { MemorySchemaLog } from './memory-log.ts'

export interface TestResponse {
  readonly status: number
  // The body is loosely typed, because tests assert on its shape.
  readonly body: Record<string, Json> & Json[]
}

export class TestClient {
  readonly log: MemorySchemaLog
  readonly damaged: number[] = []
  readonly conflicts: string[] = []
  readonly seen: string[] = []
  readonly #api: RegistryApi

  constructor(log = new MemorySchemaLog()) {
    this.log = log
    const reporter: RegistryReporter = {
      schemaRegistered: () => void this.seen.push('registered'),
      compatibilityChecked: (level, isCompatible) => void this.seen.push(`${level} ${isCompatible}`),
      schemaLookedUp: isFound => void this.seen.push(`found ${isFound}`)
    }
    const registry = new Registry(
      log,
      offset => void this.damaged.push(offset),
      ({ message }) => void this.conflicts.push(message)
    )
    this.#api = new RegistryApi({ registry, reporter, clusterId: () => 'cluster', version: '1.2.3' }, error => {
      throw error
    })
  }

  async send(method: string, target: string, body?: unknown): Promise<TestResponse> {
    const [path = '', query] = target.split('?')
    const text = body === undefined ? '' : JSON.stringify(body)
    const response = await this.#api.handle({
      method,
      path,
      query: new URLSearchParams(query),
      accept: undefined,
      body: text
    })
    return {
      status: response.status,
      body: (response.text === '' ? null : JSON.parse(response.text)) as TestResponse['body']
    }
  }

  get(target: string): Promise<TestResponse> {
    return this.send('GET', target)
  }

  register(subject: string, schema: unknown, more: object = {}): Promise<TestResponse> {
    const text = typeof schema === 'string' ? schema : JSON.stringify(schema)
    return this.send('POST', `/subjects/${encodeURIComponent(subject)}/versions`, { schema: text, ...more })
  }
}

export function record(
  name: string,
  ...fields: readonly (readonly [name: string, type: unknown, fallback?: unknown])[]
): object {
  const listed = fields.map(([field, type, fallback]) => ({
    name: field,
    type,
    ...(fallback === undefined ? {} : { default: fallback })
  }))
  return { type: 'record', name, fields: listed }
}
