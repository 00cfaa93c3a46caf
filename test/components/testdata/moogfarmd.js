// Runs the moobot in Rhino: ten threads close alerts while the connector is down and Scheduler runs its job. Then the connector returns.
// Texts and numbers reach the moobot as objects of Java, as they do from a method that returns Object.
//
// The sources for moolets and moobots are:
//   https://docs.moogsoft.com/en/alert-manager.html
//   https://docs.moogsoft.com/Enterprise.8.0.0/en/scheduler-moolet.html
//   https://docs.moogsoft.com/v9/en/rest-v2.html
//   https://docs.moogsoft.com/v9/en/updateclosedalert-264539.html
var source = readFile(arguments[0], "US-ASCII");
var concurrent = java.util.concurrent;
var constants = new concurrent.ConcurrentHashMap();
var outcomes = new concurrent.ConcurrentHashMap();
var accepted = new concurrent.ConcurrentLinkedQueue();
var connectorIsUp = new concurrent.atomic.AtomicBoolean();
var THREADS = 10, CLOSES = 20;

function alertOf(id) {
    var fields = {
        alert_id: new java.lang.Long(id),
        state: new java.lang.Integer(9),
        external_id: new java.lang.String("uuid-" + id),
        agent_location: new java.lang.String("CONTOSO-MG"),
        description: new java.lang.String("Pl\u00e4tte voll")
    };
    return {
        value: function (name) { return fields[name]; },
        set: function (name, value) { fields[name] = value; },
        evaluateFilter: function () { return true; },
        getCustomInfo: function () { return { MoogConnector: { ConnectorAddress: "http://node.invalid:8085" } }; }
    };
}

// startThread loads the moobot into a scope of its own, and returns its handler or job.
function startThread(moolet) {
    var context = org.mozilla.javascript.Context.getCurrentContext();
    var scope = context.initStandardObjects();
    var entry;
    var modules = {
        "Logger": { debug: function () {}, warning: function (text) { if (!/retrying/.test(text)) { print(text); } } },
        "Constants": {
            eventType: String,
            get: function (key) { return constants.get(String(key)); },
            put: function (key, value) { constants.put(String(key), String(value)); },
            remove: function (key) { constants.remove(String(key)); }
        },
        "MoogDb.V2": {
            getAlert: alertOf,
            updateClosedAlert: function (alert) {
                outcomes.put(String(alert.value("alert_id")), alert.value("custom_info").closedAtSource);
                return true;
            }
        },
        "REST.V2": {
            sendPost: function (request) {
                if (!connectorIsUp.get()) {
                    throw new java.net.ConnectException("Connection refused");
                }
                if (/[^ -~]/.test(request.body) || JSON.parse(request.body).description !== "Pl\u00e4tte voll") {
                    print("wrong body: " + request.body);
                    quit(1);
                }
                accepted.add(request.body);
                return { success: true, status_code: new java.lang.Integer(200), response: new java.lang.String('{"success": true}') };
            }
        }
    };
    if (moolet === "Scheduler") {
        modules.Scheduler = { scheduleJob: function (self, name) { entry = self[name]; } };
    } else {
        modules.Events = { onEvent: function (name) { return { listen: function () { entry = scope[name]; } }; } };
    }
    scope.MooBot = { loadModule: function (name) { return modules[name]; } };
    scope.Bot = { getMooletName: function () { return new java.lang.String(moolet); } };
    context.setLanguageVersion(150); // JavaScript 1.5, since Moogsoft does not say which version it uses
    context.evaluateString(scope, source, "AlertMgr.js", 1, null);
    return entry;
}

var job = startThread("Scheduler");
var together = new concurrent.CyclicBarrier(THREADS);
var threads = [];
function closer(first) {
    var handler = startThread("AlertMgr");
    return function () {
        together.await();
        for (var i = 0; i < CLOSES; i++) {
            handler(alertOf(first + i));
        }
    };
}
while (threads.length < THREADS) {
    threads.push(spawn(closer(threads.length * CLOSES)));
}
threads.forEach(function (thread) {
    job();
    thread.join();
});
connectorIsUp.set(true);
job();
job();
print(accepted.size() + " posts accepted, " + java.util.Collections.frequency(outcomes.values(), "successful") + " alerts successful");
