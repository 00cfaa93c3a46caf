// This part of Sdk resets monitors. A reset is a task on the agent, and the SDK's only call for it blocks for
// up to 5 minutes. So each reset waits in its own thread, which shares only the connection with the requests.
// A later request fetches the result.
partial class Sdk
{
    const int MostResets = 100; // limit of resets that run at the same time
    static readonly TimeSpan ResultsKept = TimeSpan.FromMinutes(15);

    class Reset
    {
        public readonly DateTime Begun = DateTime.UtcNow;
        public volatile string Result; // null while it runs, empty after success, otherwise the error
    }

    readonly Dictionary<string, Reset> resets = new Dictionary<string, Reset>(); // by alert ID

    // StartReset starts to reset the monitor that raised an alert, unless a reset for that alert is already
    // running.
    void StartReset(string id)
    {
        int running = 0;
        foreach (KeyValuePair<string, Reset> r in new List<KeyValuePair<string, Reset>>(resets))
        {
            if (r.Value.Result == null && r.Key == id) return;
            if (r.Value.Result == null) running++;
            else if (DateTime.UtcNow - r.Value.Begun > ResultsKept) resets.Remove(r.Key);
        }
        if (running >= MostResets) throw new BusyException(running + " resets of monitors are running already");
        object alert = One(id);
        if (!(bool)Members.IsMonitorAlert.Call(alert)) throw Refusal("a rule has raised this alert, not a monitor: there is nothing to reset");
        object monitor = Members.AlertRuleId.Call(alert);
        object monitored = Ask(Members.EntityObjects, Members.GetObject, Members.AlertObjectId.Call(alert), Members.NewOptions.New());
        if (!(bool)Members.ObjectIsAvailable.Call(monitored)) throw Refusal("a reset runs on the agent, and the agent does not answer");
        Reset reset = resets[id] = new Reset();
        new Thread(delegate() { reset.Result = RunReset(monitored, monitor); }) { IsBackground = true }.Start();
    }

    static string RunReset(object monitored, object monitor)
    {
        try
        {
            object task = Members.ResetMonitor.Call(monitored, monitor);
            if (task == null) return "the agent did not carry out the task within 5 minutes";
            string status = Members.TaskStatus.Call(task).ToString();
            return status == "Succeeded" ? "" : ("the task ended as " + status + ". " + Members.TaskError.Call(task)).Trim();
        }
        catch (Exception e) { return e.GetType().Name + ": " + e.Message; }
    }

    // ResetResult reports the outcome of the last reset for an alert. An unknown reset counts as not ended,
    // because an earlier process may have started it.
    void ResetResult(string id, StringBuilder last)
    {
        Reset reset;
        string result = resets.TryGetValue(id, out reset) ? reset.Result : null;
        Field(last, "{\"ended\":", result != null);
        Field(last, ",\"failure\":", result ?? "");
        last.Append('}');
    }

    // Refusal returns the exception for a request that SCOM cannot carry out, and that has changed nothing.
    Exception Refusal(string why)
    {
        Step = "criteria";
        return new InvalidOperationException(why);
    }
}

class BusyException : Exception
{
    public BusyException(string message) : base(message) { }
}
