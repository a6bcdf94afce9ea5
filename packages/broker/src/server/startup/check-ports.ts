// Checks a broker's ports before it joins or creates a cluster, which a failed start must not change.
import type { Clock } from '@streambus/base'
import type { Config } from '../../config/load.ts'
import { tryBind } from '../../net/bind-port.ts'
import { listenOrReclaim } from './taken-port.ts'

/** Rejects with the system's error for the first port that the broker requires and cannot bind. */
export async function checkPorts(config: Config, clock: Clock): Promise<void> {
  await checkLatePorts(config, clock)
  if (config.adminListener !== null) await tryBind(config.adminListener)
}

/** As `checkPorts`, for the ports that open last, when the broker has already registered. */
export async function checkLatePorts({ listeners, schemaRegistryListener }: Config, clock: Clock): Promise<void> {
  for (const listener of listeners) await listenOrReclaim(() => tryBind(listener), clock)
  if (schemaRegistryListener?.isPreset === false) await tryBind(schemaRegistryListener)
}
