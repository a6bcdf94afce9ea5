// Connects `export` and `apply` to the cluster and its schema registry.
import { principalOf } from '@streambus/admin/acl'
import { httpRegistry, requestJson, UnreachableError } from '@streambus/admin/monitoring'
import { clientTarget, isStreamBus, type Registry, type Target } from '@streambus/apply'
import { type ClusterClient, Connection, WireError } from '@streambus/wire-client'
import { type AdminOption, findAdminPort } from '../admin-port.ts'
import type { Call } from '../io.ts'
import { adminTokenHeader } from '../schema/registry.ts'
import { UsageError } from '../usage-error.ts'

export interface TargetOptions extends AdminOption {
  readonly schemaRegistry?: string
  readonly principal?: string
}

export async function targetOf(call: Call<TargetOptions>, cluster: ClusterClient): Promise<Target> {
  const target = clientTarget(cluster)
  return {
    ...target,
    principal: callerOf(call),
    registry: registryOf(call, await isStreamBus(target)),
    // No API returns a credential, so a password is checked by authenticating with it.
    async hasPassword(username, mechanism, password) {
      const { security, timeout } = call.options
      if (security?.login?.mechanism !== mechanism) return null
      const { address } = await cluster.any()
      const options = { address, clientId: 'streambus-cli', clock: cluster.clock, requestTimeoutMs: timeout }
      try {
        const login = { mechanism, username, password }
        await (await Connection.open({ ...options, security: { ...security, login } })).close()
        return true
      } catch (error) {
        if (error instanceof WireError && error.failure === 'authentication') return false
        throw error
      }
    }
  }
}

/** The CLI's own principal. Null for a client certificate or a token, which the broker maps by its own rules. */
function callerOf({ options: { principal, security } }: Call<TargetOptions>): string | null {
  if (principal !== undefined) return principalOf(principal)
  const { login, tls } = security ?? {}
  if (login) return login.mechanism === 'OAUTHBEARER' ? null : `User:${login.username}`
  return (tls?.cert ?? tls?.pfx) === undefined ? 'User:ANONYMOUS' : null
}

function registryOf(call: Call<TargetOptions>, hasAdminPort: boolean): Registry | null {
  const { schemaRegistry, admin, timeout } = call.options
  if (/^\s*none\s*$/i.test(schemaRegistry ?? admin ?? '')) return null
  if (schemaRegistry !== undefined) return separateRegistry(call, schemaRegistry.trim())
  if (!hasAdminPort) return null
  let port: ReturnType<typeof findAdminPort> | undefined
  return async (method, path, body) => {
    port ??= findAdminPort(call)
    const { address, missing } = await port
    if (address === null) {
      throw new UnreachableError(`the admin port ${missing}; for schemas, pass --admin or --schema-registry`)
    }
    return requestJson(address, { method, path, body, headers: adminTokenHeader(call.io.env) }, timeout)
  }
}

/** The broker's SASL credentials and admin token are not sent to a separate registry. */
function separateRegistry({ io, options }: Call<TargetOptions>, text: string): Registry {
  const url = URL.parse(text.includes('://') ? text : `http://${text}`)
  if (url === null || !/^https?:$/.test(url.protocol)) {
    throw new UsageError('--schema-registry must be a URL, such as http://127.0.0.1:8081, or none')
  }
  if (url.username !== '') throw new UsageError('--schema-registry: set SCHEMA_REGISTRY_AUTH to USER:PASSWORD instead')
  const access = { tls: options.security?.tls ?? null, login: io.env['SCHEMA_REGISTRY_AUTH'] ?? '' }
  return httpRegistry(url, { ...access, timeoutMs: options.timeout, option: '--schema-registry' })
}
