// The configuration of each log shipper: it reads a file, and its HTTP output has only the settings that it needs.
// None of them contacts anything but the gateway.

interface Setup {
  /** The file to ship. */
  readonly input: string
  /** The topic's URL. Its first request gets 429, and its second 503. */
  readonly url: URL
  /** For the shipper's state. */
  readonly directory: string
}

export interface Shipper {
  /** Also the name of its topic. */
  readonly name: string
  readonly program: string
  /** The number of lines in the input file. A line has about 230 bytes. */
  readonly lineCount: number
  readonly isBatchOneRecord?: boolean
  readonly config: (setup: Setup) => string
  readonly args: (configFile: string, directory: string) => readonly string[]
}

function syslogNg(name: string, lineCount: number, query: string, options: string): Shipper {
  return {
    name,
    program: 'syslog-ng',
    lineCount,
    // The default pause after a failure is a minute.
    config: ({ input, url }) => `@version: current
options { use-dns(no); dns-cache(no); time-reopen(1); };
log {
  source { file("${input}" flags(no-parse)); };
  destination { http(url("${url.href}${query}") ${options}); };
  flags(flow-control);
};
`,
    args: (file, directory) => [
      '--foreground',
      '--stderr',
      '--no-caps',
      `--cfgfile=${file}`,
      ...['persist-file', 'pidfile', 'control'].map(option => `--${option}=${directory}/${option}`)
    ]
  }
}

const FLUENTD: Shipper = {
  name: 'fluentd',
  program: 'fluentd',
  lineCount: 40_000,
  // The default interval is a minute.
  config: ({ input, url }) => `<source>
  @type tail
  path ${input}
  read_from_head true
  tag log
  <parse>
    @type none
  </parse>
</source>
<match log>
  @type http
  endpoint ${url.href}
  retryable_response_codes 429,503
  <buffer>
    flush_interval 5s
  </buffer>
</match>
`,
  args: file => ['--no-supervisor', '--config', file]
}

const TELEGRAF: Shipper = {
  name: 'telegraf',
  program: 'telegraf',
  lineCount: 5000,
  // The default interval is 10 s.
  config: ({ input, url }) => `[agent]
flush_interval = "1s"
[[inputs.tail]]
files = ["${input}"]
initial_read_offset = "beginning"
data_format = "value"
data_type = "string"
[[outputs.http]]
url = "${url.href}?split=lines"
`,
  args: file => ['--config', file]
}

const OPENTELEMETRY: Shipper = {
  name: 'opentelemetry',
  program: 'otelcol-contrib',
  lineCount: 20_000,
  isBatchOneRecord: true,
  config: ({ input, url }) =>
    JSON.stringify({
      receivers: { filelog: { include: [input], start_at: 'beginning' } },
      exporters: { otlphttp: { logs_endpoint: url.href } },
      service: {
        telemetry: { metrics: { level: 'none' } },
        pipelines: { logs: { receivers: ['filelog'], exporters: ['otlphttp'] } }
      }
    }),
  args: file => ['--config', file]
}

export const SHIPPERS: readonly Shipper[] = [
  syslogNg('syslog-ng', 500, '', ''),
  syslogNg('syslog-ng-batches', 5000, '?split=lines', 'batch-lines(100)'),
  FLUENTD,
  TELEGRAF,
  OPENTELEMETRY
]
