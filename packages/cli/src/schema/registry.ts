// A client for the schema registry on a broker's admin port.
import { type AdminAddress, requestJson } from '@streambus/admin/monitoring'
import type { RegisteredSchema as SchemaResponse } from '@streambus/schema-registry/codec'
import { type AdminOption, requireAdminPort } from '../admin-port.ts'
import type { Call, Io } from '../io.ts'

export interface RegisteredSchema extends SchemaResponse {
  readonly subject: string
}

/** The admin token comes from this environment variable, because other users can read command-line arguments. */
const TOKEN_ENV_VAR = 'STREAMBUS_ADMIN_TOKEN'

export function adminTokenHeader(env: Io['env']): Record<string, string> {
  return env[TOKEN_ENV_VAR] === undefined ? {} : { Authorization: `Bearer ${env[TOKEN_ENV_VAR]}` }
}

export class SchemaRegistry {
  readonly #address: AdminAddress
  readonly #timeoutMs: number
  readonly #headers: Record<string, string>

  private constructor(address: AdminAddress, { io, options }: Call<AdminOption>) {
    this.#address = address
    this.#timeoutMs = options.timeout
    this.#headers = adminTokenHeader(io.env)
  }

  static async of(call: Call<AdminOption>): Promise<SchemaRegistry> {
    return new SchemaRegistry(await requireAdminPort(call), call)
  }

  /** Throws with the registry's message on an error status. */
  async request<T>(path: string, body?: unknown, method?: 'PUT' | 'DELETE'): Promise<T> {
    const headers = this.#headers
    const { status, json } = await requestJson(this.#address, { path, body, headers, method }, this.#timeoutMs)
    if (status < 400) return json as T
    const { message = `HTTP status ${status}` } = json as { readonly message?: string }
    throw new Error(
      status === 401
        ? `the admin port requires authentication: set ${TOKEN_ENV_VAR}, or pass a user from admin.users with --command-config`
        : message
    )
  }

  /** Returns null for HTTP 404. */
  async find<T>(path: string): Promise<T | null> {
    const { status, json } = await requestJson(this.#address, { path }, this.#timeoutMs)
    return status === 404 ? null : status < 400 ? (json as T) : this.request(path)
  }

  version(subject: string, version: number | 'latest'): Promise<RegisteredSchema> {
    return this.request(`/subjects/${encodeURIComponent(subject)}/versions/${version}`)
  }

  /** The text of every referenced schema by reference name, with dependencies first. */
  async referenced(schema: RegisteredSchema): Promise<ReadonlyMap<string, string>> {
    // Import the codecs lazily, because most commands do not need them.
    const { writtenSchema } = await import('@streambus/schema-registry/codec')
    return (await writtenSchema(schema, path => this.request(`${path}?deleted=true`))).references
  }
}
