import { spawnSync } from 'node:child_process'
import * as fc from 'fast-check'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { multilinePosixWord, setVariableCommand, shellArguments, shellWord } from '../src/format.ts'

const SPECIAL = fc.constantFrom(
  ...'a1 \'"`$%!\\@#;,(){}|&<>-\u0007\n\u0085\u2018\u2019\u201c\u201d\u2013\u202e'.split('')
)

const { platform } = process
const setPlatform = (value: string): void => void Object.defineProperty(process, 'platform', { value })

beforeEach(() => setPlatform('linux'))
afterEach(() => setPlatform(platform))

it.each([
  ['billing', 'billing'],
  ['a b', "'a b'"],
  ['a"b\\c', `'a"b\\c'`],
  ["it's", `'it'"'"'s'`],
  ['\u2019;a', `''"\u2019"';a'`],
  ['$(reboot)', "'$(reboot)'"],
  ['', "''"],
  ['a\u0007b', "$'a\\x07b'"],
  ['\u0085\u202e', "$'\\xc2\\x85\\xe2\\x80\\xae'"],
  ['=ls', "'=ls'"],
  ['@args', "'@args'"]
])('%j is %s', (text, word) => {
  expect(shellWord(text)).toBe(word)
})

it('a multiline word keeps its line feeds, unless it has another control character', () => {
  expect(['a\nb', 'a\r\nb'].map(multilinePosixWord)).toEqual(["'a\nb'", "$'a\\x0d\\x0ab'"])
})

it('arguments that look like options are preceded by --', () => {
  expect(shellArguments(['-x', 'y'])).toBe("-- '-x' y")
  expect(shellArguments(['x-', 'y'])).toBe('x- y')
})

it.for(['sh', 'bash'])('%s reads back what was written', async (shell, { skip }) => {
  skip(spawnSync(shell, ['-c', ':']).status !== 0, `${shell} is not installed`)
  const text = fc.oneof(fc.string({ unit: 'grapheme', maxLength: 20 }), fc.string({ unit: SPECIAL, maxLength: 6 }))
  const texts = await fc.sample(fc.oneof(text, fc.string({ maxLength: 20 })), { numRuns: 200 })
  const words = texts
    // An argument cannot contain NUL.
    .filter(each => !each.includes('\0'))
    .map(each => each.toWellFormed())
    // Not every sh knows $'…', which control characters need.
    .filter(each => shell === 'bash' || !shellWord(each).startsWith("$'"))
  const script = `printf '%s\\0' ${words.map(shellWord).join(' ')}`
  const { stdout } = spawnSync(shell, ['-c', script], { encoding: 'utf8' })
  expect(stdout.split('\0').slice(0, -1)).toEqual(words)
})

it('PowerShell runs no part of a word that is quoted for a POSIX shell', async ({ skip }) => {
  const words = (await fc.sample(fc.string({ unit: SPECIAL, maxLength: 6 }), { numRuns: 200 })).map(
    each => `${each};exit 1;${each}`
  )
  const commands = words.map(multilinePosixWord).map(word => `ignore ${word} --option=${word}`)
  const input = `function ignore {}; & ([scriptblock]::Create([Console]::In.ReadToEnd() + "\n'done'"))`
  setPlatform(platform)
  const { stdout, error } = spawnSync('pwsh', ['-NoProfile', '-Command', input], { input: commands.join('\n') })
  skip(error !== undefined, 'pwsh is not installed')
  expect(String(stdout).trim()).toBe('done')
})

describe('on Windows', () => {
  beforeEach(() => setPlatform('win32'))

  it.each([
    ['C:\\data\\orders-0', 'C:\\data\\orders-0'],
    ['C:\\Users\\Jörg Müller', '"C:\\Users\\Jörg Müller"'],
    ['a,b', '"a,b"'],
    ["it's $HOME", "'it''s $HOME'"],
    ['a\u0007$(b)', "('a'+[char]7+'$(b)')"]
  ])('%j is %s', (text, word) => {
    expect(shellWord(text)).toBe(word)
  })

  it('the separator of arguments is quoted, and a variable is set as PowerShell does it', () => {
    expect(shellArguments(['-x', 'y'])).toBe('"--" "-x" y')
    expect(setVariableCommand('NAME', 'C:\\a b')).toBe("$env:NAME = 'C:\\a b'")
  })

  it('PowerShell reads back what was written', async ({ skip }) => {
    const text = fc.oneof(fc.string({ unit: SPECIAL, maxLength: 6 }), fc.string({ unit: 'grapheme', maxLength: 20 }))
    const words = (await fc.sample(text, { numRuns: 200 })).map(each => each.toWellFormed())
    const print = 'ConvertTo-Json -EscapeHandling EscapeNonAscii @($args | ForEach-Object { "$_" })'
    const script = Buffer.from(`& { ${print} } ${words.map(shellWord).join(' ')}`, 'utf16le').toString('base64')
    setPlatform(platform)
    const { stdout, error } = spawnSync('pwsh', ['-NoProfile', '-EncodedCommand', script], { encoding: 'utf8' })
    skip(error !== undefined, 'pwsh is not installed')
    expect(JSON.parse(stdout)).toEqual(words)
  })
})
