// The tool: a web service that does nothing.
import http from "node:http";

const answer = (request, response) => {
  request.resume();
  request.on("end", () => {
    response.setHeader("content-type", "application/json");
    response.end('{"ok":true}');
  });
};
http.createServer(answer).listen(17421, "127.0.0.1");
