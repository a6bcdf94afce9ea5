// What an application and its broker's process exchange: the start request, its response, and the broker's record.
import fs from 'node:fs'
import path from 'node:path'
import type { EmbeddedCredentials } from './types.ts'

/** The subdirectory of the data directory for the files of an embedded broker. Backups leave it out. */
export const EMBEDDED_DIRECTORY = '.embedded'
export const LOOPBACK = '127.0.0.1'

/** The validated options of `startBroker`. All users of one broker must have the same. */
export interface Settings {
  readonly port: number | null
  readonly adminPort: number | null
  readonly config: Readonly<Record<string, string>>
  /** The STREAMBUS_ variables, which are settings too. */
  readonly variables: Readonly<Record<string, string | undefined>>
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
}

export type StartResponse =
  | { readonly kind: 'ready' }
  /** Another embedded broker has locked the directory. It may be starting, running or shutting down. */
  | { readonly kind: 'locked'; readonly holder: string }
  | { readonly kind: 'failed'; readonly message: string }

/** Where applications take a lease. Each side proves with its secret that it can read the data directory. */
export interface LeaseAddress {
  readonly port: number
  readonly applicationSecret: string
  readonly brokerSecret: string
}

/** Describes the broker that last ran on a data directory. The file outlives the broker, to keep its ports. */
export interface BrokerRecord {
  readonly pid: number
  /** The directory's `identityOf`. A copy of the directory has another, and so is not mistaken for the original. */
  readonly directory: string
  readonly settings: Settings
  readonly ports: Ports
  readonly adminUrl: string
  readonly credentials: EmbeddedCredentials
  readonly lease: LeaseAddress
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
