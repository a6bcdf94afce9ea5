// Runs nginx as the load balancer of a cluster's HTTP gateways, with all its files in one directory.
import fs from 'node:fs'
import path from 'node:path'
import { freePort, type TestCluster } from '@streambus/testkit'
import { eventually } from '../../../tools/wait.ts'
import type { Cleanup } from '../../faults/durability/cleanup.ts'
import { Program } from '../../support/program.ts'
import { findProgram } from './stage.ts'

/** The response header with the addresses of the brokers that nginx has tried. The last one has responded. */
export const UPSTREAM_HEADER = 'x-upstream'

/** Resolves with the URL of nginx, which accepts plain HTTP and connects to the brokers with TLS. */
export async function startNginx(cluster: TestCluster, prefix: string, cleanup: Cleanup): Promise<string> {
  const address = `127.0.0.1:${await freePort()}`
  fs.mkdirSync(prefix)
  fs.writeFileSync(path.join(prefix, 'nginx.conf'), configOf(cluster, address))
  const nginx = new Program([findProgram('nginx') as string, '-p', prefix, '-c', 'nginx.conf', '-e', 'stderr'], {
    name: 'nginx',
    cleanup,
    env: {},
    onOutput: text => fs.appendFileSync(path.join(prefix, 'error.log'), text)
  })
  await eventually(async () => {
    nginx.checkRunning()
    const response = await fetch(`http://${address}/`)
    if (!response.ok) throw new Error(`GET / through nginx has status ${response.status}: ${await response.text()}`)
  })
  return `http://${address}`
}

/** Buffering, timeouts and the retry on the next broker keep the defaults of nginx. */
function configOf({ brokers, credentials }: TestCluster, address: string): string {
  // By default, nginx avoids a broker for 10 s after a failure. The faults here can reach all five within that time.
  const servers = brokers.map(({ httpUrl }) => `server ${new URL(httpUrl).host} max_fails=0;`)
  const temporaryPaths = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map(name => `${name}_temp_path ${name};`)
  return `# One process, so that killing it leaves no worker behind.
daemon off;
master_process off;
pid nginx.pid;
error_log stderr;
events {}
http {
  log_format brief '$time_iso8601 $request_method $uri $status $upstream_addr $upstream_status $request_time';
  access_log access.log brief;
  ${temporaryPaths.join('\n  ')}
  upstream brokers {
    ${servers.join('\n    ')}
  }
  server {
    listen ${address};
    location / {
      proxy_pass https://brokers;
      proxy_ssl_verify on;
      proxy_ssl_name localhost;
      proxy_ssl_trusted_certificate "${credentials?.caFile}";
      add_header ${UPSTREAM_HEADER} $upstream_addr always;
    }
  }
}
`
}
