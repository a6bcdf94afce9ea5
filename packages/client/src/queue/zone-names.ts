// Detects names of time zones that Node accepts, but often not with the meaning that people intend.

/** Node's reading of each abbreviation, and then its other common meanings. */
const ABBREVIATIONS: ReadonlyMap<string, readonly string[]> = new Map([
  ['ACT', ['Australia/Darwin', 'Australia/Sydney', 'America/Rio_Branco']],
  ['ART', ['Africa/Cairo', 'America/Argentina/Buenos_Aires']],
  ['AST', ['America/Anchorage', 'America/Halifax', 'Asia/Riyadh']],
  ['BST', ['Asia/Dhaka', 'Europe/London']],
  ['CST', ['America/Chicago', 'Asia/Shanghai']],
  ['ECT', ['Europe/Paris', 'America/Guayaquil']],
  ['EST', ['-05:00', 'America/New_York']],
  ['IST', ['Asia/Kolkata', 'Asia/Jerusalem', 'Europe/Dublin']],
  ['MST', ['-07:00', 'America/Denver']],
  ['NST', ['Pacific/Auckland', 'America/St_Johns']],
  ['SST', ['Pacific/Guadalcanal', 'Asia/Singapore', 'Pacific/Pago_Pago']]
])

/** Describes the readings of an ambiguous name; null for other text. */
export function zoneAmbiguity(timeZone: string): string | null {
  const readings = ABBREVIATIONS.get(timeZone.toUpperCase()) ?? offsetReadings(timeZone)
  if (readings === null) return null
  return `the time zone '${timeZone}' is ambiguous: write ${readings.map(name => `'${name}'`).join(' or ')}`
}

/** POSIX counts westwards, so Etc/GMT+1 is one hour behind UTC. */
function offsetReadings(timeZone: string): string[] | null {
  const [, sign, hours] = /^(?:Etc\/)?(?:GMT|UTC)([+-])([1-9]\d?)$/i.exec(timeZone) ?? []
  if (hours === undefined) return null
  return [sign === '+' ? '-' : '+', sign].map(each => `${each}${hours.padStart(2, '0')}:00`)
}
