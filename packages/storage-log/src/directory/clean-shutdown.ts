// The clean shutdown marker, which records that a log directory was completely flushed.
import { crc32c, type Disk, readWhole, replaceWhole } from '@streambus/base'

const MARKER_FILE = '.kafka_cleanshutdown'

/**
 * The marker file shows that all logs of the directory are fsynced and its checkpoints are exact. It is the last write
 * of a clean shutdown. Startup deletes it durably before the first write, or a later crash would look clean.
 */
export class CleanShutdownMarker {
  readonly #disk: Disk
  readonly #directory: string
  #wasCorrupt = false

  constructor(disk: Disk, directory: string) {
    this.#disk = disk
    this.#directory = directory
  }

  /** The marker's broker epoch, or null after an unclean shutdown. Deletes the marker and fsyncs the directory. */
  take(): { brokerEpoch: number } | null {
    const path = this.path
    if (!this.#disk.exists(path)) return null
    const text = readWhole(this.#disk, path).toString('utf8')
    this.#disk.unlink(path)
    this.#disk.syncDirectory(this.#directory)
    const marker = parseCleanMarker(text)
    this.#wasCorrupt = marker === null
    return marker
  }

  /** Whether `take` found a corrupt marker. */
  get wasDamaged(): boolean {
    return this.#wasCorrupt
  }

  /** Writes the marker durably. Call it only after all logs are closed cleanly and all checkpoints are written. */
  write(brokerEpoch: number): void {
    replaceWhole(this.#disk, this.path, Buffer.from(formatMarker(brokerEpoch)))
  }

  get path(): string {
    return `${this.#directory}/${MARKER_FILE}`
  }
}

/** Formats the marker as Kafka's JSON, plus a checksum field that Kafka ignores. */
function formatMarker(brokerEpoch: number): string {
  const crc = crc32c(Buffer.from(JSON.stringify({ version: 0, brokerEpoch })))
  return JSON.stringify({ version: 0, brokerEpoch, crc32c: crc.toString(16).padStart(8, '0') })
}

/** Returns null unless the text is an intact marker written by StreamBus. */
export function parseCleanMarker(text: string): { brokerEpoch: number } | null {
  try {
    const value: unknown = JSON.parse(text)
    if (typeof value !== 'object' || value === null || !('brokerEpoch' in value)) return null
    const brokerEpoch = Number(value.brokerEpoch)
    return Number.isSafeInteger(brokerEpoch) && formatMarker(brokerEpoch) === text ? { brokerEpoch } : null
  } catch {
    return null
  }
}
