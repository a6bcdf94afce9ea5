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
  /** The broker's bound addresses, or null before its first start. */
  readonly addresses: Addresses | null
  /** Whether the broker has started and not exited. A paused broker counts as running. */
  readonly isRunning: boolean
  /** The fatal error that stopped the broker since it was last started, or null. */
  readonly fatal: Error | null
  start(): Promise<void>
  /** Resumes a paused broker. Only a broker in a child process supports this. */
  resume?(): void
  /** Graceful shutdown. Does nothing if the broker is not running. */
  stop(): Promise<void>
  /** Stops the broker without a graceful shutdown. Does nothing if it is not running. */
  kill(): Promise<void>
}

export interface Urls {
  readonly kafka: readonly string[]
  /** The URL of the admin port, or an empty string if there is none. */
  readonly adminUrl: string
  readonly schemaRegistryUrl: string
  /** The URL of the HTTP gateway, or an empty string if there is none. */
  readonly httpUrl: string
}

export function urlsOf({ addresses }: BrokerNode): Urls {
  if (addresses === null) throw new Error('the broker has not started')
  const { kafka, admin, schemaRegistry, http: gateway } = addresses
  const urlOf = (http: Addresses['admin']): string =>
    http === null ? '' : `${http.isTls ? 'https' : 'http'}://${addressText(http)}`
  return {
    kafka: kafka.map(addressText),
    adminUrl: urlOf(admin),
    schemaRegistryUrl: urlOf(schemaRegistry ?? admin),
    httpUrl: urlOf(gateway)
  }
}

function addressText({ host, port }: Addresses['kafka'][number]): string {
  return host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`
}
