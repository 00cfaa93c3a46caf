// Sdk is a connection to a management group. It serves one request at a time, because the SDK's objects are
// not thread-safe.
partial class Sdk
{
    readonly TextWriter answers;
    object group; // the ManagementGroup, or null before the first connection
    int flushed = Environment.TickCount;

    // Step is the stage that the current request has reached, and is reported if the request fails. It is
    // "start", "connect", "criteria", "read", or "write" once something may have been changed.
    public string Step = "start";

    public Sdk(TextWriter answers) { this.answers = answers; }

    // Do carries out the request r, and appends the body of the response's final line to last. r[0] is the
    // name of the request. The comment on each case lists its arguments.
    public void Do(List<string> r, StringBuilder last)
    {
        Step = "start";
        Library.Load();
        if (group == null && r[0] != "check" && r[0] != "connect") throw new InvalidOperationException("not connected to SCOM");
        switch (r[0])
        {
            case "check": Check(r[1].Split(','), r[2].Split(','), last); return; // columns of alerts, columns of events
            case "connect": Connect(r[1], r[2], r[3], r[4], r[5], last); return; // server, domain, user, password, language
            case "alerts": Rows(Alerts(r[1], r[2]), r, 3, last); return; // group, criteria, columns
            case "events": Rows(Events(r[1], r[2]), r, 3, last); return; // group, criteria, columns
            case "computers": Computers(r[1]); break; // group
            case "states": Rows(List(Members.OperationalData, Members.GetStates), r, 1, last); return; // columns
            case "history": Rows(History(r[1]), r, 2, last); return; // id, columns
            case "rule": Workflow(Members.GetRule, Members.RuleTarget, r[1]); break; // id
            case "monitor": Workflow(Members.GetMonitor, Members.MonitorTarget, r[1]); break; // id
            case "knowledge": Articles(r[1]); break; // id of a rule or monitor
            case "update": Update(r[1].Split(','), r[2], r); break; // ids, comment, pairs of property and value
            case "reset": StartReset(r[1]); break; // id
            case "resetresult": ResetResult(r[1], last); return; // id
            case "servers": Servers(); break;
            case "agents": Agents(); break;
            case "failover": Failover(r[1].Split(',')); break; // ids of agents
            case "parents": Parents(r[1].Split(','), r[2], r.GetRange(3, r.Count - 3)); break; // ids of agents, primary server, fail-over servers
            default: throw new ArgumentException("there is no request " + r[0]);
        }
        last.Append("{}");
    }

    // Check resolves all members and columns without calling them. It prints a row for each one that this SDK
    // lacks.
    void Check(string[] alertColumns, string[] eventColumns, StringBuilder last)
    {
        foreach (Member m in Members.All)
        {
            try { m.Resolve(); }
            catch (Exception e) { Lacks(m.Need, m.ToString(), e); } // also if an assembly cannot be loaded
        }
        CheckColumns(Members.Alert, alertColumns);
        CheckColumns(Members.Event, eventColumns);
        last.Append("{\"members\":").Append(Members.All.Count + alertColumns.Length + eventColumns.Length).Append('}');
    }

    void CheckColumns(string type, string[] columns)
    {
        foreach (string name in columns)
        {
            try { if (Library.PropertyOf(Library.Find(type), name) == null) throw new MissingMemberException(); }
            catch (Exception e) { Lacks("a field, which stays empty", "property " + type + "." + name, e); }
        }
    }

    void Lacks(string need, string member, Exception why)
    {
        StringBuilder b = new StringBuilder();
        Field(b, "{\"need\":", need);
        Field(b, ",\"member\":", why is MissingMemberException ? member : member + " (" + why.Message + ")");
        Print(b);
    }

    // Connect logs on to the management server. If user is empty, it uses the account that this program runs
    // under.
    void Connect(string server, string domain, string user, string password, string language, StringBuilder last)
    {
        object settings = Members.NewSettings.New(server);
        Members.Language.Call(settings, language);
        if (user != "")
        {
            SecureString secret = new SecureString();
            foreach (char c in password) secret.AppendChar(c);
            secret.MakeReadOnly();
            Members.UserName.Call(settings, user);
            if (domain != "") Members.Domain.Call(settings, domain);
            Members.Password.Call(settings, secret);
        }
        Step = "connect";
        group = Members.Connect.Call(null, settings);
        Field(last, "{\"group\":", Members.GroupName.Call(group));
        Field(last, ",\"groupId\":", Members.GroupId.Call(group));
        Field(last, ",\"version\":", Members.GroupVersion.Call(group));
        Field(last, ",\"user\":", Environment.UserDomainName + "\\" + Environment.UserName);
        Field(last, ",\"alert\":", Columns(Members.Alert));
        last.Append('}');
    }

    // Ask calls method on one of the management group's interfaces, such as OperationalData. part is the
    // getter of that interface.
    object Ask(Member part, Member method, params object[] args)
    {
        return Connected(delegate { return method.Call(part.Call(group), args); });
    }

    IEnumerable List(Member part, Member method, params object[] args) { return (IEnumerable)Ask(part, method, args); }

    // Connected runs call. If the connection is lost during a read, it reconnects and repeats the call once.
    // It does not repeat a write, which may have been carried out.
    object Connected(Func<object> call)
    {
        if (Step != "write") Step = "read";
        try { return call(); }
        catch (Exception e) { if (!Lost(e) || Step == "write") throw; }
        Step = "connect"; // a failure here must count as a failed logon, or an outdated password would be retried
        Members.Reconnect.Call(group);
        Step = "read";
        return call();
    }

    static bool Lost(Exception e) { return e.GetType().Name == "ServerDisconnectedException"; }

    static void Field(StringBuilder b, string name, object value)
    {
        b.Append(name);
        Json.Value(b, value);
    }

    // Print closes a row and writes it. It flushes if the last flush was a second ago or more, because
    // scomconnector treats a long silence as a call that hangs.
    void Print(StringBuilder row)
    {
        answers.WriteLine(row.Append('}'));
        row.Length = 0;
        if (Environment.TickCount - flushed < 1000) return;
        answers.Flush();
        flushed = Environment.TickCount;
    }
}
