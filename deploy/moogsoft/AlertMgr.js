// AlertMgr.js notifies scomconnector when an alert from SCOM is closed in Moogsoft, so that it is closed in
// SCOM too. Install it in $MOOGSOFT_HOME/bots/moobots, as the README.md next to it describes.
//
// Two moolets load this file. AlertMgr receives the events, but may not schedule jobs. Scheduler receives no
// events, and retries the requests that no connector has accepted. Closing also works without Scheduler.

var moogdb = MooBot.loadModule('MoogDb.V2');
var logger = MooBot.loadModule('Logger');
var constants = MooBot.loadModule('Constants');
var rest = MooBot.loadModule('REST.V2');

var MOOBOT_NAME = "AlertMgr::";

// ---- what to set ------------------------------------------------------------------------------------------------------

// The addresses of all nodes of all connectors, including witnesses. Any node of the right connector accepts
// a request, so one node may be down. If the list is empty, requests go only to the node that sent the alert.
// An entry is an address, or an address with its own token:
//     ["https://scomc1.contoso.com:8085", { address: "https://scomc1.contoso.com:8095", token: "..." }]
var CONNECTORS = [];

// The content of the nodes' CallbackTokenFile, if they have one. It is used for the entries of CONNECTORS
// that have no token of their own, so list the nodes there.
var TOKEN = "";

// The action in SCOM for an alert that is closed in Moogsoft. It must be one of the connector's
// CallbackActions. "Closed" is resolution state 255, and "Resolved" is 254.
var CLOSE_DETAIL = "Closed";

// The path of a ticket number in custom_info, or "" for none. The number becomes SCOM's TicketId when the alert is
// closed. If alert_manager.conf lists AlertUpdate, it is also sent as soon as it appears (detail "Update").
var TICKET_KEY = "";                 // e.g. "ticketing.ticketNumber"

// Timeout of one request, in seconds. The connector responds within its CloseWaitSeconds (5 unless set otherwise).
var TIMEOUT_SECONDS = 15;

// The interval and the time limit of Scheduler's retries, and the most requests that it keeps in memory. A request that
// is lost when moogfarmd stops leaves custom_info.closedAtSource "waiting", and a line in the log.
var RETRY_SECONDS = 30;
var RETRY_FOR_SECONDS = 24 * 3600;
var RETRY_MOST = 10000;

// -----------------------------------------------------------------------------------------------------------------------

var SHARED = "scomconnector/";  // the prefix of our keys in Constants
var ownQueue = null;            // in AlertMgr: this thread's queue to Scheduler, as { key, written }
var waiting = [];               // in Scheduler, which has one thread: the requests to retry
var unanswered = [];            // addresses that recently gave this thread no response, as { address, at }
var ASK_LAST_SECONDS = 300;     // how long those addresses are tried last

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

// closeAlert is called when an alert is closed in Moogsoft, by a person or automatically.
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

// updateAlert is called when an alert changes. It sends each new ticket number once.
function updateAlert(alert) {
    var ticket = ticketOf(alert);
    if (!isFromSCOM(alert) || !ticket || customInfoOf(alert).ticketGiven === ticket) {
        return;
    }
    // Record the number first, because each write to custom_info causes another update event.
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
    remember(request.alertId, request.key, "waiting"); // before queueing, or it could overwrite Scheduler's outcome
    request.since = now();
    request.answers = [];
    request.payload.description = request.payload.description.substring(0, 1000); // it can be 64 KB, and no node reads it
    constants.put(ownQueue.key + ownQueue.written++, JSON.stringify(request));
}

// claimQueue returns the key prefix of a queue that no other thread writes to. Each thread has its own variables, and
// Constants has no lock, so threads would overwrite each other's changes to a single list. Of the threads that compete
// for a queue, at most one passes both tests (Lamport's splitter). The others try the next queue.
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

// emptyQueues moves the requests from the queues of all of AlertMgr's threads to the list "waiting".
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

// shared returns a string from Constants, or null. Rhino's objects are not thread-safe, so none are stored there.
function shared(key) {
    var value = constants.get(key);
    return value === null || value === undefined ? null : String(value);
}

// retryWaiting is the job that Scheduler runs. It retries the waiting requests.
function retryWaiting() {
    var stuck = [];      // requests that failed in this run, at most one for each sender
    var skipped = [];
    emptyQueues();
    waiting.forEach(function (request) {
        if (now() - request.since > RETRY_FOR_SECONDS * 1000) {
            giveUp(request, "no connector accepted it in " + RETRY_FOR_SECONDS + " s");
        } else if (stuck.some(function (other) { return other.sender === request.sender; })) {
            skipped.push(request); // each would cost a timeout, and delay the requests for other connectors
        } else if (!isOutdated(request) && !attempt(request)) {
            stuck.push(request);
        }
    });
    waiting = skipped.concat(stuck); // the next run starts with a different request
}

// isOutdated reports whether a request holds a ticket number that has since been replaced in Moogsoft.
// Sending it could overwrite the newer number in SCOM.
function isOutdated(request) {
    var alert = request.key === "ticketAtSource" && storedAlert(request.alertId);
    var ticket = alert && ticketOf(alert);
    return !!ticket && ticket !== request.payload.ticketId;
}

// attempt sends a request to its connector, and records a final outcome. It returns false if a retry is needed.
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

// route sends a request to the connector of the alert's management group, and returns "successful", "waiting" or
// "failed". Any other connector would accept the request and close nothing. The group's name does not identify the
// connector: two groups can share a name, and older alerts have none. So the request goes to the connector at the
// alert's address (the sender), or to one that remembers sending the alert. The others respond with 421.
function route(request) {
    var silent = [];     // addresses without a conclusive response, which may be the right connector's
    var unaware = [];    // the responses with status 421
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
            request.takenBy.push(addresses[i]); // Moogsoft's connector, which accepts the alerts of any group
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

// unansweredLast moves the addresses that recently gave no response to the end. Otherwise a machine that is
// switched off would cost a timeout for each of its alerts.
function unansweredLast(addresses) {
    unanswered = unanswered.filter(function (entry) { return now() - entry.at < ASK_LAST_SECONDS * 1000; });
    var first = without(addresses, unanswered.map(function (entry) { return entry.address; }));
    return first.concat(without(addresses, first));
}

// offerToAll handles an alert that no connector remembers, such as one sent by Moogsoft's own connector. It
// sends the request to one node of each connector, so that the right connector is among them.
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
    return allMisdirected ? "waiting" : "failed"; // "waiting": CONNECTORS lacks the connector of the alert's group
}

// post sends a request to one node, and classifies the response. With onlyIfSent, the node accepts only an alert that
// its connector has sent. In the result, "last" means that a retry at this connector would not help, and "checked" that
// the node understood onlyIfSent. After a 421, "nodes" lists all nodes of that connector.
function post(request, address, onlyIfSent) {
    request.payload.onlyIfSent = onlyIfSent || undefined;
    var reply = send(address, request.payload);
    unanswered = unanswered.filter(function (entry) { return entry.address !== address; });
    if (reply.status === 0) {
        unanswered.push({ address: address, at: now() });
    }
    // A body that is not JSON, such as a proxy's or a logon page, is not from the connector, whatever its status.
    var says = parsed(reply.text);
    var status = says ? reply.status : 0;
    request.answers.push(address + ": HTTP " + reply.status + " " + reply.text.substring(0, 500));
    return {
        address: address,
        accepted: status >= 200 && status < 300 && says.success === true,
        // Moogsoft's own connector ignores onlyIfSent. Its answer lacks scomconnector's id and status.
        checked: !!says && !!says.id && !!says.status,
        // 400: invalid. 404: unknown alert. 409: SCOM rejected it, and it awaits an operator. 413: too large.
        last: has([400, 404, 409, 413], status),
        unreachable: reply.status === 0,
        misdirected: status === 421,
        nodes: status === 421 ? withBothSchemes(listOf(says.addresses).map(tidy).concat(address)) : []
    };
}

// withBothSchemes adds the http or https counterpart of each address that has a port. After a change to HTTPS, older
// alerts and CONNECTORS still have http://. That address never responds again, so a request must not wait for it.
function withBothSchemes(addresses) {
    return addresses.concat(addresses.filter(function (address) { return /:\d+$/.test(address); }).map(function (address) {
        return address.replace(/^https?:/, function (scheme) { return scheme === "http:" ? "https:" : "http:"; });
    }));
}

// send makes the HTTP request. The status is 0 if there is no response.
function send(address, payload) {
    var parameters = {
        url: address + "/event_post/",
        headers: { "Content-Type": "application/json" },
        // Escape everything but ASCII, because Moogsoft does not document how REST.V2 encodes a body.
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
    var text = String(rc.response); // typeof would not work: a Java string is an "object" too
    if (text === "[object Object]") {
        text = JSON.stringify(rc.response);
    }
    return { status: Number(rc.status_code) || (rc.success ? 200 : 0), text: text };
}

// tokenOf returns the token for an address. An address that CONNECTORS does not list gets none,
// because anyone who can post an event can choose the address in it.
function tokenOf(address) {
    var i = CONNECTORS.map(addressOf).indexOf(address);
    if (i < 0) {
        return "";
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

// isFromSCOM reports whether SCOM raised the alert. It is false for other tools and for the connector's own alarms.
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

// requestOf returns the state to keep until a connector accepts the payload. The outcome goes to custom_info[key].
function requestOf(alert, payload, key) {
    var connector = customInfoOf(alert).MoogConnector || {};
    var sender = tidy(connector.ConnectorAddress || "");
    var listed = CONNECTORS.map(addressOf);
    return {
        alertId: Number(alert.value("alert_id")),
        payload: payload,
        key: key,
        sender: sender,
        // An unlisted sender that is unreachable may have been replaced. A request need not wait for it if it is
        // Moogsoft's own connector, which writes no Node, or if the alert is cleared (severity 0): no connector
        // remembers such an alert for long, and SCOM has normally closed it already.
        senderMayBeGone: (!connector.Node || String(alert.value("severity")) === "0") && !has(listed, sender),
        addresses: without([sender].concat(without(listed, [sender])), [""]),
        takenBy: []      // addresses that accepted the request, but may belong to the wrong connector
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

// ticketOf returns the alert's ticket number, or "".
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

// textOf returns a field as a JavaScript string. Versions of Rhino differ in how JSON treats a Java string.
function textOf(alert, field) {
    return String(alert.value(field) || "");
}

// storedAlert returns the alert's current state, or null if Moogsoft has archived it or the lookup fails.
function storedAlert(alertId) {
    try {
        return moogdb.getAlert(alertId);
    } catch (e) {
        return null;
    }
}

// remember writes a value to the alert's custom_info, where operators see the outcome of a request. It avoids
// moogdb.updateAlert, which would write all fields back, including those that have changed meanwhile.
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
