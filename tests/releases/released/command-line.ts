// Lists all commands and options of `streambus`, as documented in docs/CLI.md.
/** `command topic create <name...>`, `option topic create --partitions <n>`, … */
export function commandLines(page: string): string[] {
  return page
    .split(/^## /m)
    .slice(1)
    .flatMap(section => {
      const [title = ''] = section.split('\n', 1)
      const command = title.replace(/^streambus ?/, '')
      const usage = /^Usage: streambus ?(.*)$/m.exec(section)?.[1] ?? ''
      const positional = [...usage.matchAll(/[<[](?!options|command)[\w.:=]+[\]>]/g)].map(([text]) => text)
      const [, options = ''] = /^Options:\n((?: .*\n)+)/m.exec(section) ?? []
      return [
        ...(command === '' ? [] : [['command', command, ...positional].join(' ')]),
        ...optionsIn(options).map(option => ['option', command, option].filter(text => text !== '').join(' '))
      ]
    })
}

/** Each way to write an option, with its choices. */
function optionsIn(text: string): string[] {
  return text.split(/\n(?= {2}-)/).flatMap(entry => {
    const [, flags = '', value = ''] = /^\s*((?:-{1,2}[\w-]+(?:, )?)+)(?: ([<[]\S+))?/.exec(entry) ?? []
    const [, choices = ''] = /\(choices:\s+([^)]*?)(?:, default:[^)]*)?\)/s.exec(entry) ?? []
    const values = [...choices.matchAll(/"([^"]+)"/g)].map(([, choice = '']) => choice)
    return flags
      .split(', ')
      .flatMap(flag => [`${flag}${value === '' ? '' : ' VALUE'}`, ...values.map(choice => `${flag} ${choice}`)])
  })
}
