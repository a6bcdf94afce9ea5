// Tunes V8's GC for a process that downloads from an object store.

/**
 * node:http allocates a buffer for each chunk, and V8 would run a major GC for every 20 to 30 MB of a download. The
 * flag is set only on V8 14 (Node 26), where its effect was measured.
 */
export function tuneGcForDownloads(): void {
  if (process.versions.v8.startsWith('14.'))
    process.getBuiltinModule('node:v8').setFlagsFromString('--external-memory-accounted-in-global-limit')
}
