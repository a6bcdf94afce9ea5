// Expands `~` in paths from the settings, and rejects paths that are clearly mistyped.
export interface PathContext {
  /** The user's home directory, where it is known. */
  readonly home: string | undefined
  readonly isWindows: boolean
}

/** `file:///C:/data` → `C:/data`, and `~\data` → `~/data`. Windows accepts either separator. */
function withSlashes(text: string): string {
  return text.replace(/^file:\/\/(\/(?=[A-Za-z]:)|(?=\/))/, '').replace(/^~\\/, '~/')
}

/** Expands `~` and `file://` in a path, or returns the reason why the path is clearly mistyped. */
export function expandPath(
  text: string,
  { home, isWindows }: PathContext
): { readonly path: string } | { readonly problem: string } {
  const path = isWindows ? withSlashes(text) : text.replace(/^file:\/\/(?=\/)/, '')
  if (/["'“”„‘’]$|^["'“”„‘’]/u.test(path)) return { problem: 'it begins or ends with a quote: remove it' }
  if (/^\[|\]$/.test(path))
    return { problem: 'it begins or ends with a bracket: separate directories with commas only' }
  if (/\p{Cc}/u.test(path)) return { problem: 'it has a line break or another control character: remove it' }
  if (/^\$|\$\{|^%\w+%/.test(path)) return { problem: 'variables are not expanded: use the full path' }
  if (!isWindows && /^[A-Za-z]:([\\/]|$)|^\\\\/.test(path)) {
    return { problem: 'it is a Windows path, but this system is not Windows' }
  }
  if (/^\w{2,}:\/\//.test(path)) return { problem: 'it is a URL, not a local directory' }
  if (path.includes(';') || (!isWindows && /^\/.*:\//.test(path))) {
    return { problem: 'it looks like several paths: separate them with commas' }
  }
  if (path !== '~' && !path.startsWith('~/')) return { path }
  if (home === undefined || home === '')
    return { problem: 'the home directory is unknown (HOME is not set): use the full path' }
  return { path: home.replace(/\/+$/, '') + path.slice(1) }
}
