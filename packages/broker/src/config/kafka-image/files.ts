// Finds the files that users mount into the Kafka images.

/** Reads a file, and throws Node's system errors. */
export type ReadFile = (path: string) => Uint8Array

/** Bitnami's configuration directories, in order of precedence. */
export const BITNAMI_CONFIG = ['/bitnami/kafka/config', '/opt/bitnami/kafka/config'] as const
export const MOUNTED_PROPERTIES = ['/mnt/shared/config', ...BITNAMI_CONFIG].map(path => `${path}/server.properties`)

/** True also for a file without read permission, so that it is reported instead of skipped. */
export function fileExists(path: string, readFile: ReadFile): boolean {
  try {
    readFile(path)
    return true
  } catch (error) {
    return !['ENOENT', 'ENOTDIR'].includes((error as NodeJS.ErrnoException).code ?? '')
  }
}

/** The path of a mounted `server.properties`; empty if there is none. */
export function mountedProperties(readFile: ReadFile): string {
  return MOUNTED_PROPERTIES.find(path => fileExists(path, readFile)) ?? ''
}
