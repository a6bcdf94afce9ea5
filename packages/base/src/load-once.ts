// Loads an optional subsystem on first use.

/** Calls `load` once and shares its result. A failure is not kept: an import can fail for lack of file descriptors. */
export function loadOnce<T>(load: () => Promise<T>): () => Promise<T> {
  let loading: Promise<T> | null = null
  return () =>
    (loading ??= load().catch((error: unknown) => {
      loading = null
      throw error
    }))
}
