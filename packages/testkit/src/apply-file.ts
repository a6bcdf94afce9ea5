// Applies a resource file to a test broker or cluster. @streambus/apply is loaded only by tests that have such a file.
import type { Registry, Spec } from '@streambus/apply'
import type { LocalAdmin } from '@streambus/broker'
import { withClient } from '@streambus/client'
import { type SettingValues, settingsAsText } from './setting-values.ts'

/** Throws with the file's errors, before anything is started. */
export async function checkedSpec(file: string): Promise<Spec> {
  const { checkBeforeStart, loadSpec } = await import('@streambus/apply')
  const spec = loadSpec(file, process.env)
  await checkBeforeStart(spec)
  return spec
}

export async function applyToBroker(spec: Spec, admin: LocalAdmin): Promise<void> {
  const { applyForTest, localTarget } = await import('@streambus/apply')
  await applyForTest(spec, localTarget(admin))
}

/** Connects as a client, because the brokers may be other processes. */
export async function applyToCluster(
  spec: Spec,
  broker: { readonly bootstrap: string; readonly adminUrl: string },
  config: SettingValues = {}
): Promise<void> {
  const { applyForTest, clientTarget } = await import('@streambus/apply')
  const [token] = settingsAsText(config)['admin.tokens']?.split(',') ?? []
  const headers = { 'Content-Type': 'application/json', ...(token && { Authorization: `Bearer ${token}` }) }
  const registry: Registry = async (method, path, body) => {
    const response = await fetch(broker.adminUrl + path, {
      method,
      headers,
      ...(body !== undefined && { body: JSON.stringify(body) })
    })
    return { status: response.status, json: await response.json() }
  }
  await withClient({ bootstrap: broker.bootstrap, clientId: 'streambus-testkit' }, cluster =>
    applyForTest(spec, { ...clientTarget(cluster), registry })
  )
}
