// One broker of a test setup, wherever it runs. It keeps its data and ports across restarts.
import type { Addresses } from '@streambus/broker'
import type { Rig, RigNode } from '../rig/rig.ts'
import type { Logger } from './logger.ts'
import type { Settings } from './settings.ts'

export interface NodeOptions {
  /** The name of the function that started the broker, for error messages. */
  readonly starter: string
  readonly settings: Settings
  readonly memory: boolean
  readonly rig: Rig
  readonly logger: Logger | undefined
  readonly onFatal: (error: Error) => void
}

export interface BrokerNode extends RigNode {
  /** Null until the first start. */
  readonly addresses: Addresses | null
  /** True for a paused broker, too. */
  readonly isRunning: boolean
  /** The error that ended the last run. */
  readonly fatal: Error | null
  start(): Promise<void>
  /** Only a process can be paused. */
  resume?(): void
  /** Graceful shutdown. Does nothing if the broker is not running. */
  stop(): Promise<void>
  /** Does nothing if the broker is not running. */
  kill(): Promise<void>
}

export interface Urls {
  readonly kafka: readonly string[]
  /** Empty without an admin port. */
  readonly adminUrl: string
  readonly schemaRegistryUrl: string
}

export function urlsOf({ addresses }: BrokerNode): Urls {
  if (addresses === null) throw new Error('the broker has not started')
  const { kafka, admin, schemaRegistry } = addresses
  const urlOf = (http: Addresses['admin']): string =>
    http === null ? '' : `${http.isTls ? 'https' : 'http'}://${addressText(http)}`
  return { kafka: kafka.map(addressText), adminUrl: urlOf(admin), schemaRegistryUrl: urlOf(schemaRegistry ?? admin) }
}

function addressText({ host, port }: Addresses['kafka'][number]): string {
  return host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`
}
