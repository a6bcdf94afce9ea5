// What an application and its broker's process exchange: the start request, its response, and the broker's record.
import fs from 'node:fs'
import path from 'node:path'
import type { EmbeddedCredentials } from './types.ts'

/** The subdirectory of the data directory for the files of an embedded broker. Backups leave it out. */
export const EMBEDDED_DIRECTORY = '.embedded'
export const LOOPBACK = '127.0.0.1'
/** How long a shutdown may take, and so how long a start waits for a broker that it can neither use nor replace. */
export const UNRESPONSIVE_MS_MAX = 60_000

/** The validated options of `startBroker`. */
export interface Settings {
  readonly port: number | null
  readonly adminPort: number | null
  readonly config: Readonly<Record<string, string>>
  /** The STREAMBUS_ variables, which are settings too. */
  readonly variables: Readonly<Record<string, string | undefined>>
}

/** A caller of `startBroker`, and the broker that it would start. */
export interface Application {
  /** The broker's entry point. Null if the application is a bundle without the package. */
  readonly entry: string | null
  /** The version and revision of that package. */
  readonly release: string | null
  readonly node: string
  readonly cgroup: string
  readonly settings: Settings
  /**
   * When `startBroker` was called, on the monotonic clock that all processes of the machine share. Zero after its
   * broker has failed to start, which must not replace a working one again.
   */
  readonly sinceMs: number
}

export interface Ports {
  readonly kafka: number
  readonly admin: number
}

export interface StartRequest {
  readonly dataDir: string
  readonly settings: Settings
  /** In a restart, the ports that clients already use. The directory must then have data. */
  readonly restartPorts: Ports | null
  /** An application of 0.3.0 sends neither this nor `isTerminal`, and lets the broker inherit its stderr. */
  readonly application?: Application
  /** Whether the application's stderr is a terminal. */
  readonly isTerminal?: boolean
}

export type StartResponse =
  | { readonly kind: 'ready' }
  /** Another embedded broker is running, and the application can share it. */
  | { readonly kind: 'locked'; readonly holder: string }
  | { readonly kind: 'failed'; readonly message: string }

/** Repeated until the response, unless the application is of 0.3.0. */
export interface StartHeartbeat {
  readonly kind: 'starting'
  readonly pid: number
}

/** Where applications take a lease. Each side proves with its secret that it can read the data directory. */
export interface LeaseAddress {
  readonly port: number
  readonly applicationSecret: string
  readonly brokerSecret: string
}

/** Describes the broker that last ran on a data directory. The file outlives the broker, to keep its ports. */
export interface BrokerRecord {
  readonly pid: number
  /** Missing on Windows, and in 0.3.0. */
  readonly uid?: number | undefined
  /** The directory's `identityOf`. A copy of the directory has another, and so is not mistaken for the original. */
  readonly directory: string
  readonly settings: Settings
  readonly ports: Ports
  /** The ports of all its listeners, including those of `config`. Missing if an earlier release has written this. */
  readonly boundPorts?: readonly number[]
  readonly adminUrl: string
  readonly credentials: EmbeddedCredentials
  readonly lease: LeaseAddress
  /** The application that has spawned the broker: null if it is of 0.3.0, and missing if the broker is. */
  readonly application?: Application | null
}

export function embeddedFile(dataDir: string, name: 'broker.json' | 'client.properties' | 'lock'): string {
  return path.join(dataDir, EMBEDDED_DIRECTORY, name)
}

export function identityOf(directory: string): string {
  const { dev, ino } = fs.statSync(directory, { bigint: true })
  return `${dev}:${ino}`
}

/** Null if the file is missing or unusable. The next broker replaces it, or reports why it cannot. */
export function readRecord(dataDir: string): BrokerRecord | null {
  try {
    const record = JSON.parse(fs.readFileSync(embeddedFile(dataDir, 'broker.json'), 'utf8')) as BrokerRecord
    return [record.pid, record.ports.kafka, record.ports.admin, record.lease.port].every(Number.isInteger)
      ? record
      : null
  } catch {
    return null
  }
}
