// This part of Sdk handles agents and the management servers that they report to.
partial class Sdk
{
    void Servers()
    {
        StringBuilder b = new StringBuilder();
        foreach (object server in List(Members.Administration, Members.GetServers))
        {
            Field(b, "{\"name\":", Members.ServerName.Call(server));
            Field(b, ",\"isgateway\":", Members.IsGateway.Call(server));
            Print(b);
        }
    }

    // Agents prints the Windows computers that SCOM monitors, with one call to the server. An agent that is
    // not available keeps its last health state.
    void Agents()
    {
        StringBuilder b = new StringBuilder();
        foreach (object agent in List(Members.Administration, Members.GetPartialAgents))
        {
            Field(b, "{\"id\":", Members.PartialId.Call(agent));
            Field(b, ",\"name\":", Members.PartialName.Call(agent));
            Field(b, ",\"primary\":", Members.PartialPrimary.Call(agent));
            Field(b, ",\"health\":", Members.PartialHealth.Call(agent));
            Field(b, ",\"manual\":", Members.PartialManual.Call(agent));
            Field(b, ",\"silent\":", !(bool)Members.PartialIsAvailable.Call(agent));
            Field(b, ",\"activeDirectory\":", Members.PartialAssigned.Call(agent));
            Print(b);
        }
    }

    // Failover prints the failover servers of the given agents. That takes one call to the server for each
    // agent.
    void Failover(string[] ids)
    {
        StringBuilder b = new StringBuilder();
        foreach (object agent in List(Members.Administration, Members.GetAgents, Guids(ids)))
        {
            List<object> names = new List<object>();
            foreach (object s in (IEnumerable)Connected(delegate { return Members.GetFailover.Call(agent); })) names.Add(Members.ServerName.Call(s));
            Field(b, "{\"id\":", Members.AgentId.Call(agent));
            Field(b, ",\"failover\":", names);
            Print(b);
        }
    }

    // Parents sets the primary server and the failover servers of the given agents. It must do both in one
    // call: SCOM rejects a failover list that contains the old or the new primary server, and two calls
    // cannot always avoid that.
    void Parents(string[] ids, string primary, List<string> failover)
    {
        IList agents = Library.NewList(Members.Agent), others = Library.NewList(Members.Server);
        foreach (object a in List(Members.Administration, Members.GetAgents, Guids(ids))) agents.Add(a);
        object first = null;
        foreach (object s in List(Members.Administration, Members.GetServers))
        {
            string name = (string)Members.ServerName.Call(s);
            if (string.Equals(name, primary, StringComparison.OrdinalIgnoreCase)) first = s;
            else if (failover.Exists(delegate(string f) { return string.Equals(name, f, StringComparison.OrdinalIgnoreCase); })) others.Add(s);
        }
        if (agents.Count != ids.Length || first == null || others.Count != failover.Count) throw Refusal("SCOM has no longer all of these agents and servers");
        Step = "write";
        Ask(Members.Administration, Members.SetServers, agents, first, others);
    }
}
