// AlertMgr.js: tells scomconnector when an alert of SCOM's is closed in Moogsoft, so that it is closed in SCOM too.
// It belongs in $MOOGSOFT_HOME/bots/moobots; README.md next to it says how.
//
// Two moolets load this file. AlertMgr gets the events and may not schedule jobs. Scheduler gets no events, and retries what no connector
// has accepted. Closing works without Scheduler.

var moogdb = MooBot.loadModule('MoogDb.V2');
var logger = MooBot.loadModule('Logger');
var constants = MooBot.loadModule('Constants');
var rest = MooBot.loadModule('REST.V2');

var MOOBOT_NAME = "AlertMgr::";

// ---- what to set ------------------------------------------------------------------------------------------------------

// All nodes of all connectors, witnesses too. Any node of the right connector takes a request, so that one may be down. Empty: only
// the node that has sent the alert is asked. An entry is an address, or an address with a token of its own:
//     ["http://scomc1.contoso.com:8085", { address: "http://scomc1.contoso.com:8095", token: "..." }]
var CONNECTORS = [];

// The content of the nodes' CallbackTokenFile, if they have one: for the entries of CONNECTORS without a token of their own.
// While CONNECTORS is empty, it is sent to whatever address an alert names.
var TOKEN = "";

// What closing in Moogsoft means in SCOM: one of the connector's CallbackActions. "Closed" is resolution state 255, "Resolved" 254.
var CLOSE_DETAIL = "Closed";

// Where a ticket's number is in custom_info. If there is one, SCOM's TicketId is set: with a request of its own (detail "Update")
// as soon as it is there, if alert_manager.conf lists AlertUpdate. Empty: never.
var TICKET_KEY = "";                 // e.g. "ticketing.ticketNumber"

// Timeout of one request, in seconds. The connector responds within its CloseWaitSeconds (5 unless set otherwise).
var TIMEOUT_SECONDS = 15;

// Scheduler retries undelivered requests: the interval, the time limit, and how many are kept. They are kept in memory:
// what was still waiting when moogfarmd was stopped has custom_info.closedAtSource "waiting", and a line in the log.
var RETRY_SECONDS = 30;
var RETRY_FOR_SECONDS = 24 * 3600;
var RETRY_MOST = 10000;

// -----------------------------------------------------------------------------------------------------------------------

var SHARED = "scomconnector/";  // the prefix of our keys in Constants
var ownQueue = null;            // in AlertMgr: this thread's queue to Scheduler, as { key, written }
var waiting = [];               // in Scheduler, which has one thread: the requests to retry
var unanswered = [];            // the addresses that have lately given this thread no response, as { address, at }
var ASK_LAST_SECONDS = 300;     // for how long the other addresses are asked before those

if (typeof Bot !== "undefined" && Bot.getMooletName && String(Bot.getMooletName()) === "Scheduler") {
    MooBot.loadModule('Scheduler').scheduleJob(this, "retryWaiting", RETRY_SECONDS, RETRY_SECONDS, true); // true: also after a failed run
    constants.put(SHARED + "retries", "on");
} else {
    var events = MooBot.loadModule('Events');
    events.onEvent("closeAlert", constants.eventType("AlertClose")).listen();
    if (TICKET_KEY) {
        events.onEvent("updateAlert", constants.eventType("AlertUpdate")).listen();
    }
}

// closeAlert is called when an alert is closed in Moogsoft, by whomever.
function closeAlert(alert) {
    if (!isFromSCOM(alert)) {
        return;
    }
    var payload = payloadOf(alert, CLOSE_DETAIL);
    var ticket = ticketOf(alert);
    if (ticket) {
        payload.ticketId = ticket;
    }
    deliver(requestOf(alert, payload, "closedAtSource"));
}

// updateAlert is called when an alert changes; it hands on a ticket's number once.
function updateAlert(alert) {
    var ticket = ticketOf(alert);
    if (!isFromSCOM(alert) || !ticket || customInfoOf(alert).ticketGiven === ticket) {
        return;
    }
    // Before it is sent: what is written into custom_info comes back as an update.
    remember(Number(alert.value("alert_id")), "ticketGiven", ticket);
    var payload = payloadOf(alert, "Update");
    payload.ticketId = ticket;
    deliver(requestOf(alert, payload, "ticketAtSource"));
}

// deliver makes the first attempt, and leaves further ones to Scheduler.
function deliver(request) {
    if (attempt(request)) {
        return;
    }
    if (shared(SHARED + "retries") === null) {
        giveUp(request, "retries are off, because the moolet Scheduler does not run this moobot");
        return;
    }
    ownQueue = ownQueue || { key: claimQueue(), written: 0 };
    if (ownQueue.written - Number(shared(ownQueue.key + "read")) >= RETRY_MOST) {
        giveUp(request, "the moolet Scheduler takes no requests");
        return;
    }
    logger.warning(nameOf(request) + "no connector accepted it, retrying every " + RETRY_SECONDS + " s; " + answersOf(request));
    remember(request.alertId, request.key, "waiting"); // before Scheduler has the request, or this could replace its outcome
    request.since = now();
    request.answers = [];
    request.payload.description = request.payload.description.substring(0, 1000); // it may have 64 KB, and no node reads it
    constants.put(ownQueue.key + ownQueue.written++, JSON.stringify(request));
}

// claimQueue returns the prefix of a queue that no other thread writes to. Each thread has its own variables, and Constants has no lock,
// so threads would overwrite each other's changes of one list. Of threads that want the same queue, at most one passes both tests
// (Lamport's splitter); the others try the next queue.
function claimQueue() {
    var claim = String(Math.random());
    for (var i = 0; ; i++) {
        var key = SHARED + i + "/";
        constants.put(key + "claim", claim);
        if (shared(key + "taken") === null) {
            constants.put(key + "taken", "yes");
            if (shared(key + "claim") === claim) {
                return key;
            }
        }
    }
}

// emptyQueues moves the requests of all of AlertMgr's threads to waiting.
function emptyQueues() {
    for (var i = 0; shared(SHARED + i + "/taken") !== null; i++) {
        var key = SHARED + i + "/";
        for (var read = Number(shared(key + "read")); shared(key + read) !== null; read++) {
            var request = JSON.parse(shared(key + read));
            constants.put(key + "read", String(read + 1));
            constants.remove(key + read);
            if (waiting.length < RETRY_MOST) {
                waiting.push(request);
            } else {
                giveUp(request, RETRY_MOST + " requests are waiting already");
            }
        }
    }
}

// shared reads a text from Constants, or null. Objects are not put there, since Rhino's are not safe for several threads.
function shared(key) {
    var value = constants.get(key);
    return value === null || value === undefined ? null : String(value);
}

// retryWaiting is Scheduler's job.
function retryWaiting() {
    var stuck = [];      // requests that nobody takes, one for each sender
    var skipped = [];
    emptyQueues();
    waiting.forEach(function (request) {
        if (now() - request.since > RETRY_FOR_SECONDS * 1000) {
            giveUp(request, "no connector accepted it in " + RETRY_FOR_SECONDS + " s");
        } else if (stuck.some(function (other) { return other.sender === request.sender; })) {
            skipped.push(request); // each would cost a time-out; those of other connectors must not wait for that
        } else if (!isOutdated(request) && !attempt(request)) {
            stuck.push(request);
        }
    });
    waiting = skipped.concat(stuck); // next time another one is first
}

// isOutdated keeps a waiting ticket number from replacing a newer one in SCOM.
function isOutdated(request) {
    var alert = request.key === "ticketAtSource" && storedAlert(request.alertId);
    var ticket = alert && ticketOf(alert);
    return !!ticket && ticket !== request.payload.ticketId;
}

// attempt hands a request to its connector. It returns false if the request should be retried.
function attempt(request) {
    request.answers = [];
    var outcome = route(request);
    if (outcome === "waiting") {
        return false;
    }
    if (outcome === "successful") {
        logger.debug(nameOf(request) + "accepted; " + answersOf(request));
    } else {
        logger.warning(nameOf(request) + "rejected; " + (answersOf(request) || "custom_info.MoogConnector.ConnectorAddress and CONNECTORS are empty"));
    }
    remember(request.alertId, request.key, outcome);
    return true;
}

function giveUp(request, why) {
    logger.warning(nameOf(request) + "given up: " + why + "; " + answersOf(request));
    remember(request.alertId, request.key, "failed");
}

function nameOf(request) {
    return MOOBOT_NAME + "alert " + request.alertId + ", uuid " + request.payload.id + ": ";
}

function answersOf(request) {
    return request.answers.join("; ");
}

// route finds the connector of the alert's management group, and returns "successful", "waiting" or "failed". Any other connector would
// accept the request and close nothing. Names do not tell them apart: two groups may have the same, and older alerts have none. So a
// request is for the connector at the alert's address, or for one that remembers having sent the alert. Others answer 421.
function route(request) {
    var silent = [];     // addresses that may be the right connector's, and have not said so
    var unaware = [];    // the answers 421
    var senderIsGone = false;
    var addresses = unansweredLast(without(request.addresses, request.takenBy));
    for (var i = 0; i < addresses.length; i++) {
        var isSender = addresses[i] === request.sender;
        var answer = post(request, addresses[i], !isSender);
        if (!isSender && has(answer.nodes, request.sender)) {
            isSender = true; // another node of the same connector
            answer = post(request, addresses[i], false);
        }
        if (answer.accepted && (isSender || answer.checked)) {
            return "successful";
        } else if (answer.last && isSender) {
            return "failed";
        } else if (answer.accepted) {
            request.takenBy.push(addresses[i]); // an earlier release or Moogsoft's connector, which accepts the alerts of any group
        } else if (answer.misdirected) {
            unaware.push(answer);
        } else if (!answer.last) {
            silent.push(addresses[i]);
            senderIsGone = senderIsGone || isSender && request.senderMayBeGone && answer.unreachable;
        }
    }
    for (i = 0; i < unaware.length; i++) {
        silent = without(silent, unaware[i].nodes);
    }
    if (senderIsGone && unaware.length + request.takenBy.length > 0) {
        silent = without(silent, [request.sender]);
    }
    return silent.length > 0 ? "waiting" : offerToAll(request, unaware);
}

// unansweredLast keeps a machine that is switched off from costing a time-out for each of its alerts.
function unansweredLast(addresses) {
    unanswered = unanswered.filter(function (entry) { return now() - entry.at < ASK_LAST_SECONDS * 1000; });
    var first = without(addresses, unanswered.map(function (entry) { return entry.address; }));
    return first.concat(without(addresses, first));
}

// offerToAll is for an alert that no connector knows, such as one of Moogsoft's own connector. Each connector gets the request once, at
// any of its nodes, so that the right one is among them.
function offerToAll(request, unaware) {
    var answered = [];
    var silent = [];
    var allMisdirected = unaware.length > 0;
    for (var i = 0; i < unaware.length; i++) {
        var node = unaware[i];
        if (has(answered, node.address)) {
            continue;
        }
        var answer = post(request, node.address, false);
        allMisdirected = allMisdirected && answer.misdirected;
        if (answer.accepted) {
            request.takenBy = request.takenBy.concat(node.nodes);
        }
        if (answer.accepted || answer.last || answer.misdirected) {
            answered = answered.concat(node.nodes);
        } else {
            silent.push(node.address);
        }
    }
    if (without(silent, answered).length > 0) {
        return "waiting";
    }
    if (request.takenBy.length > 0) {
        return "successful";
    }
    return allMisdirected ? "waiting" : "failed"; // the connector of its group is missing from CONNECTORS
}

// post asks one node. last: asking this connector again would not help. checked: it has understood onlyIfSent. nodes: with 421, the
// addresses of all nodes of its connector.
function post(request, address, onlyIfSent) {
    request.payload.onlyIfSent = onlyIfSent || undefined;
    var reply = send(address, request.payload);
    unanswered = unanswered.filter(function (entry) { return entry.address !== address; });
    if (reply.status === 0) {
        unanswered.push({ address: address, at: now() });
    }
    // The page of a proxy or of a log-on is not an answer of the connector, whatever its status.
    var says = parsed(reply.text);
    var status = says ? reply.status : 0;
    request.answers.push(address + ": HTTP " + reply.status + " " + reply.text.substring(0, 500));
    return {
        address: address,
        accepted: status >= 200 && status < 300 && says.success === true,
        // Moogsoft's own connector names no ignored keys, so the answer must have our form.
        checked: !!says && !!says.id && !!says.status && !has(listOf(says.ignored), "onlyIfSent"),
        // 400: it makes no sense; 404: the connector does not know the alert; 409: SCOM refuses, and the connector keeps it for a person.
        last: has([400, 404, 409, 413], status),
        unreachable: reply.status === 0,
        misdirected: status === 421,
        nodes: status === 421 ? withBothSchemes(listOf(says.addresses).map(tidy).concat(address)) : []
    };
}

// withBothSchemes adds the other form of each address that names a port. After a change to HTTPS, older alerts and CONNECTORS still
// have http://. That form never answers again, so a request must not wait for it.
function withBothSchemes(addresses) {
    return addresses.concat(addresses.filter(function (address) { return /:\d+$/.test(address); }).map(function (address) {
        return address.replace(/^https?:/, function (scheme) { return scheme === "http:" ? "https:" : "http:"; });
    }));
}

// send makes the HTTP request. Without an answer the status is 0.
function send(address, payload) {
    var parameters = {
        url: address + "/event_post/",
        headers: { "Content-Type": "application/json" },
        // ASCII, because the reference does not say how REST.V2 encodes a body.
        body: JSON.stringify(payload).replace(/[\u0080-\uffff]/g, function (c) { return "\\u" + ("000" + c.charCodeAt(0).toString(16)).slice(-4); }),
        timeout: TIMEOUT_SECONDS
    };
    var token = tokenOf(address);
    if (token) {
        parameters.headers.Authorization = "Bearer " + token;
    }
    var rc = null;
    try {
        rc = rest.sendPost(parameters);
    } catch (e) {
        return { status: 0, text: String(e) };
    }
    if (!rc) {
        return { status: 0, text: "no answer" };
    }
    var text = String(rc.response); // not by typeof, for which a string of Java's is an object too
    if (text === "[object Object]") {
        text = JSON.stringify(rc.response);
    }
    return { status: Number(rc.status_code) || (rc.success ? 200 : 0), text: text };
}

// tokenOf gives no token to an address that is not in CONNECTORS: whoever can post an event chooses the address in it.
function tokenOf(address) {
    var i = CONNECTORS.map(addressOf).indexOf(address);
    if (i < 0) {
        return CONNECTORS.length === 0 ? TOKEN : "";
    }
    return CONNECTORS[i].token === undefined ? TOKEN : CONNECTORS[i].token;
}

function parsed(text) {
    try {
        return JSON.parse(text);
    } catch (e) {
        return null;
    }
}

// isFromSCOM leaves out alerts of other tools, and the connector's own: these have no alert in SCOM.
function isFromSCOM(alert) {
    return alert.evaluateFilter("agent == 'SCOM'") && textOf(alert, "external_id") !== "";
}

function payloadOf(alert, detail) {
    var scom = customInfoOf(alert).scom;
    return {
        id: textOf(alert, "external_id"),
        managementGroup: scom && scom.managementGroup ? String(scom.managementGroup) : undefined,
        externalId: textOf(alert, "agent_location"),
        description: textOf(alert, "description"),
        detail: detail
    };
}

// requestOf is what is kept until a connector has taken the payload. Its outcome goes into custom_info, under key.
function requestOf(alert, payload, key) {
    var connector = customInfoOf(alert).MoogConnector || {};
    var sender = tidy(connector.ConnectorAddress || "");
    var listed = CONNECTORS.map(addressOf);
    return {
        alertId: Number(alert.value("alert_id")),
        payload: payload,
        key: key,
        sender: sender,
        // Moogsoft's own connector writes no Node. Once it is replaced, its address may never answer again.
        // Nor may that of a replaced node. No connector remembers a cleared alert for long, and SCOM has normally closed it.
        senderMayBeGone: (!connector.Node || String(alert.value("severity")) === "0") && !has(listed, sender),
        addresses: without([sender].concat(without(listed, [sender])), [""]),
        takenBy: []      // addresses that have accepted it, and may be of the wrong connector
    };
}

function addressOf(entry) {
    return tidy(entry.address || entry);
}

// tidy makes addresses comparable: scheme and host in lower case, and no slash at the end.
function tidy(address) {
    return String(address).trim().replace(/\/+$/, "").replace(/^\w+:\/\/[^\/]*/, function (host) { return host.toLowerCase(); });
}

function listOf(value) {
    return Array.isArray(value) ? value : [];
}

function has(list, item) {
    return list.indexOf(item) >= 0;
}

function without(list, others) {
    return list.filter(function (item) { return !has(others, item); });
}

// ticketOf is the ticket's number, or an empty text.
function ticketOf(alert) {
    if (!TICKET_KEY) {
        return "";
    }
    var at = customInfoOf(alert);
    var names = TICKET_KEY.split(".");
    for (var i = 0; i < names.length; i++) {
        if (at === null || at === undefined) {
            return "";
        }
        at = at[names[i]];
    }
    return at === null || at === undefined ? "" : String(at);
}

function customInfoOf(alert) {
    return alert.getCustomInfo() || {};
}

// textOf converts a field to a string of JavaScript. Rhino's JSON does not treat one of Java's alike in all versions.
function textOf(alert, field) {
    return String(alert.value(field) || "");
}

// storedAlert is the alert as it is now, or null: Moogsoft archives closed alerts.
function storedAlert(alertId) {
    try {
        return moogdb.getAlert(alertId);
    } catch (e) {
        return null;
    }
}

// remember shows in Moogsoft what became of a request. It does not use updateAlert, which would write all fields back, also those
// that have changed meanwhile.
function remember(alertId, key, value) {
    var alert = storedAlert(alertId);
    var result = false;
    try {
        if (alert && textOf(alert, "state") === "9" && typeof moogdb.updateClosedAlert === "function") {
            var customInfo = customInfoOf(alert);
            customInfo[key] = value;
            alert.set("custom_info", customInfo);
            result = moogdb.updateClosedAlert(alert);
        } else if (alert) {
            var change = {};
            change[key] = value;
            result = moogdb.setAlertCustomInfo(alertId, change, true); // true: merge
        }
    } catch (e) {
        result = e;
    }
    if (result !== undefined && String(result) !== "true") {
        logger.warning(MOOBOT_NAME + "alert " + alertId + ": Moogsoft has not stored custom_info." + key + " = " + value + ": " + result);
    }
}

function now() {
    return new Date().getTime();
}
