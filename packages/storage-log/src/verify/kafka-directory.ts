// Recognizes a log directory that Apache Kafka wrote, whose small files have no checksums.
import { type Disk, readWhole } from '@streambus/base'
import { METADATA_DIRECTORY } from '../file-names.ts'

const META_PROPERTIES = 'meta.properties'
const KAFKA_FILES = ['bootstrap.checkpoint', `${METADATA_DIRECTORY}-0`]
const STREAMBUS_FILES = [METADATA_DIRECTORY, `${META_PROPERTIES}.copy`, '.ballast', '.journal-0', '.journal-1']

/**
 * Needs evidence of Kafka and none of StreamBus, so that corruption cannot exempt one of our directories from its
 * checksums. Throws DiskError.
 */
export function isKafkaDirectory(disk: Disk, directory: string): boolean {
  const has = (name: string): boolean => disk.exists(`${directory}/${name}`)
  if (!has(META_PROPERTIES) || STREAMBUS_FILES.some(has)) return false
  const properties = readWhole(disk, `${directory}/${META_PROPERTIES}`).toString('latin1')
  // Java begins a properties file with a comment.
  return !/^checksum=/m.test(properties) && (properties.startsWith('#') || KAFKA_FILES.some(has))
}
