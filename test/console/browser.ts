/** Asks a console as its page does, or as somebody else would. */
import { request as requestPlain } from 'node:http';
import { request as requestTls, type RequestOptions } from 'node:https';
import { buffer } from 'node:stream/consumers';
import type { ClusterMap } from '../../src/service/cluster/cluster-map.js';

export interface Reply {
  readonly status: number;
  readonly headers: Readonly<Record<string, string | string[] | undefined>>;
  readonly body: Buffer;
  /** Of an answer in JSON. */
  readonly json: Document;
}

export interface Refusal {
  readonly reason: string;
  readonly message: string;
  readonly outcome: string;
}

/** Results, errors and the map; what is in neither is empty. */
interface Document extends Partial<ClusterMap> {
  readonly result?: unknown;
  readonly error?: Refusal;
}

type Headers = Readonly<Record<string, string>>;

/** An event of a stream. */
export interface Told {
  readonly event: string;
  readonly data: Partial<ClusterMap>;
}

export interface Asked {
  readonly method?: string;
  /** Others than those that the page sends. */
  readonly headers?: Headers;
  readonly body?: string | Buffer;
}

const OWN: Headers = { 'content-type': 'application/json', 'x-bellwether-console': '1' };

export class Browser {
  readonly #url: URL;
  readonly #tls: RequestOptions;
  /** Kept as a browser does. */
  cookie = '';

  /** @param url of the console, with its path */
  constructor(url: string, tls: RequestOptions = {}) {
    this.#url = new URL(url);
    this.#tls = tls;
  }

  /** Calls a method of the SDK, and gives its result or its error. */
  async call(method: string, ...args: readonly unknown[]): Promise<unknown> {
    const { json } = await this.post(method, args);
    return json.error ?? json.result;
  }

  post(method: string, args: unknown, headers: Headers = {}): Promise<Reply> {
    return this.ask(`/console/api/${method}`, { method: 'POST', headers, body: JSON.stringify(args) });
  }

  ask(path: string, { method = 'GET', headers = {}, body }: Asked = {}): Promise<Reply> {
    const { protocol, hostname, port } = this.#url;
    const send = protocol === 'https:' ? requestTls : requestPlain;
    const sent: Headers = {
      ...(method === 'POST' && OWN),
      ...(this.cookie !== '' && { cookie: this.cookie }),
      ...headers,
    };
    return new Promise((resolve, reject) => {
      const setHost = sent['host'] === undefined;
      const options = { host: hostname, port, path, method, headers: sent, setHost, agent: false };
      const request = send({ ...options, ...this.#tls }, (response) => {
        buffer(response).then((received) => {
          const [kept] = response.headers['set-cookie'] ?? [];
          if (kept !== undefined) this.cookie = kept.split(';', 1)[0] ?? '';
          const isJson = response.headers['content-type']?.startsWith('application/json') === true;
          const json = (isJson ? JSON.parse(received.toString()) : {}) as Document;
          resolve({ status: response.statusCode ?? 0, headers: response.headers, body: received, json });
        }, reject);
      });
      request.on('error', reject);
      request.end(body);
    });
  }

  /** The events of a stream, until `signal` aborts. */
  async *events(query: string, signal: AbortSignal): AsyncGenerator<Told> {
    const answer = await fetch(new URL(`/console/api/events${query}`, this.#url), {
      signal,
      headers: { cookie: this.cookie },
    });
    let text = '';
    const decoder = new TextDecoder();
    const chunks: AsyncIterable<Uint8Array> | readonly Uint8Array[] = answer.body ?? [];
    for await (const chunk of chunks) {
      text += decoder.decode(chunk, { stream: true });
      for (let end = text.indexOf('\n\n'); end >= 0; end = text.indexOf('\n\n')) {
        const [, event, data] = /^event: (.*)\ndata: (.*)$/m.exec(text.slice(0, end)) ?? [];
        text = text.slice(end + 2);
        if (event !== undefined) yield { event, data: JSON.parse(data ?? '') as Told['data'] };
      }
    }
  }
}
