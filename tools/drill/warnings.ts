// Suppresses Node warnings by name for the current process.
/** Affects the whole process, so libraries must not call it. */
export function suppressWarnings(names: ReadonlySet<string>): void {
  const printers = process.listeners('warning')
  process.removeAllListeners('warning')
  process.on('warning', warning => {
    if (!names.has(warning.name)) for (const print of printers) print(warning)
  })
}
