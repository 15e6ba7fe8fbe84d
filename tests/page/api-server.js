// An API server that can go away. It lists objects, and holds watches open without events.

import { once } from "node:events";
import http from "node:http";

const KINDS = { nodes: "Node", namespaces: "Namespace", services: "Service", endpointslices: "EndpointSlice" };

/**
 * Serves the `objects` until the test ends. After `stop`, `start` serves others on the same port.
 * @param {import("node:test").TestContext} test
 * @param {{kind: string}[]} objects
 */
export async function apiServer(test, objects) {
  let [stored, version, port] = [objects, 0, 0];
  const server = http.createServer((request, response) => {
    const { pathname, searchParams } = new URL(request.url, "http://127.0.0.1");
    const kind = KINDS[pathname.split("/").at(-1)];
    const line = (body) => `${JSON.stringify(body)}\n`;
    const failure = (code) => ({ kind: "Status", status: "Failure", code });
    response.writeHead(kind ? 200 : 404, { "content-type": "application/json" });
    if (!kind) {
      response.end(line(failure(404)));
    } else if (!searchParams.has("watch")) {
      response.end(line({ metadata: { resourceVersion: String(version) }, items: stored.filter((it) => it.kind === kind) }));
    } else if (searchParams.get("resourceVersion") === String(version)) {
      response.flushHeaders();
    } else {
      // Status 410 makes the client list again.
      response.end(line({ type: "ERROR", object: failure(410) }));
    }
  });

  /** @param {{kind: string}[]} next */
  const start = async (next) => {
    [stored, version] = [next, version + 1];
    await once(server.listen(port, "127.0.0.1"), "listening");
    port = server.address().port;
  };
  const stop = () => server.close().closeAllConnections();
  await start(objects);
  test.after(stop);
  return { url: `http://127.0.0.1:${port}`, start, stop };
}
