// Adapts printed commands and advice to this machine: to a POSIX shell, or on Windows to PowerShell.
import { printable } from './printable.ts'

/** Chooses between the form of a command or advice for Linux and macOS, and that for Windows. */
export function byPlatform<T>(posix: T, windows: T): T {
  // The console's browser code includes this module, and has no `process`.
  const { process } = globalThis as { process?: { readonly platform: string } }
  return process?.platform === 'win32' ? windows : posix
}

/** PowerShell also ends a string at a typographic quote. */
const QUOTES = /['\u2018-\u201b]/g

const TOOLS = {
  diskErrors: ['dmesg', "Event Viewer's System log"],
  diskLoad: ['iostat, dmesg', "Resource Monitor, Event Viewer's System log"],
  timeSync: ['chrony, systemd-timesyncd', 'w32tm /resync']
} as const

/** Names the operating system's tools for a task. */
export function toolsFor(task: keyof typeof TOOLS): string {
  return byPlatform<string>(TOOLS[task][0], TOOLS[task][1])
}

/** Quotes text as one shell word. */
export function shellWord(text: string): string {
  return byPlatform(posixWord, powerShellWord)(text)
}

/** Quotes positional arguments, and prepends `--` if one of them could be read as an option. */
export function shellArguments(words: readonly string[]): string {
  const text = words.map(shellWord).join(' ')
  // PowerShell removes an unquoted `--` from the arguments of a script, which is what npm installs.
  return words.some(word => word.startsWith('-')) ? `${byPlatform('--', '"--"')} ${text}` : text
}

/** The command that sets an environment variable for the rest of the shell session. */
export function setVariableCommand(name: string, value: string): string {
  return byPlatform(`export ${name}=${posixWord(value)}`, `$env:${name} = ${powerShellString(value)}`)
}

/**
 * Quotes text as one word of a POSIX shell on any platform. Line feeds stay as they are, for a page that shows a
 * command with a schema or a record's value.
 */
export function multilinePosixWord(text: string): string {
  return posixWord(text, text.split('\n'))
}

/**
 * Uses bash's `$'…'` syntax if one of the `lines` has a control character. No quote in the text ends a string of
 * PowerShell either, because the command may be pasted on another machine.
 */
function posixWord(text: string, lines: readonly string[] = [text]): string {
  // zsh expands a leading `=`, and PowerShell a leading `@`.
  if (/^[\w%+:,./][\w@%+=:,./-]*$/.test(text)) return text
  if (lines.every(line => printable(line) === line)) return `'${text.replace(QUOTES, `'"$&"'`)}'`
  const escaped = Array.from(text.replaceAll('\\', '\\\\'), each =>
    printable(each) === each ? each : byteEscapes(each)
  )
  return `$'${escaped.join('').replace(QUOTES, byteEscapes)}'`
}

/** Escapes the bytes of UTF-8, because bash's `\u` depends on the locale. */
function byteEscapes(character: string): string {
  return character === "'" ? '\\x27' : encodeURIComponent(character).toLowerCase().replaceAll('%', '\\x')
}

/** Prefers the forms that cmd.exe reads in the same way: no quotes, or double quotes around nothing that expands. */
function powerShellWord(text: string): string {
  if (/^[\w+=:./\\][\w@+=:./\\-]*$/.test(text)) return text
  const isPlain = printable(text) === text && !/["`$%!\u201c-\u201e]|\\$/.test(text)
  return isPlain ? `"${text}"` : powerShellString(text)
}

/**
 * Control characters are concatenated, because the escapes of a double-quoted string would run commands if they were
 * pasted into bash.
 */
function powerShellString(text: string): string {
  const quoted = `'${text.replace(QUOTES, '$&$&')}'`
  if (printable(text) === text) return quoted
  const escaped = Array.from(quoted, each => (printable(each) === each ? each : `'+[char]${each.charCodeAt(0)}+'`))
  return `(${escaped.join('')})`
}
