// This part of Sdk reads alerts and events, and updates alerts.
partial class Sdk
{
    // Alerts returns the alerts that meet the criteria. Unless scope is empty, it is the ID or name of a
    // group, and only the alerts of that group's members are returned.
    IEnumerable Alerts(string scope, string criteria)
    {
        Step = "criteria";
        object wanted = Members.NewAlertCriteria.New(criteria);
        if (scope == "") return List(Members.OperationalData, Members.GetAlerts, wanted, null);
        return List(Members.OperationalData, Members.GetGroupAlerts, GroupId(scope), wanted, Recursive(), null);
    }

    IEnumerable Events(string scope, string criteria)
    {
        Step = "criteria";
        object wanted = Members.NewEventCriteria.New(criteria);
        if (scope == "") return List(Members.OperationalData, Members.GetEvents, wanted);
        return List(Members.OperationalData, Members.GetGroupEvents, GroupId(scope), wanted, Recursive());
    }

    static object Recursive() { return Enum.Parse(Library.Find("Common.TraversalDepth"), "Recursive"); }

    // GroupId returns the ID of a group, given its ID, full name or display name.
    Guid GroupId(string name)
    {
        Guid id;
        if (Guid.TryParse(name, out id)) return id;
        string quoted = "'" + name.Replace("'", "''") + "'";
        object criteria = Members.NewObjectCriteria.New("FullName = " + quoted + " OR DisplayName = " + quoted);
        List<Guid> found = new List<Guid>();
        foreach (object type in List(Members.EntityTypes, Members.GetClasses, Members.NewClassCriteria.New("Name = 'System.Group'")))
            foreach (object o in List(Members.EntityObjects, Members.GetObjectReader, criteria, type, Members.NewOptions.New()))
                if (!found.Contains(id = (Guid)Members.ObjectId.Call(o))) found.Add(id);
        if (found.Count == 1) return found[0];
        Step = "criteria";
        throw new ArgumentException("SCOM has " + (found.Count == 0 ? "no group" : found.Count + " groups") + " called " + name + (found.Count == 0 ? "" : ": use the id of one"));
    }

    IEnumerable History(string id)
    {
        object alert = One(id);
        return (IEnumerable)Connected(delegate { return Members.GetHistory.Call(alert); });
    }

    IEnumerable ByIds(string[] ids) { return Alerts("", "Id IN ('" + string.Join("','", ids) + "')"); }

    // One returns the alert with the given ID, or throws if there is none.
    object One(string id)
    {
        foreach (object alert in ByIds(new string[] { id })) return alert;
        throw new ObjectNotFoundException(id);
    }

    // Update changes properties of alerts. From index 3 on, the request r holds pairs of a property and its
    // value. Update prints a row for each alert that it cannot change.
    void Update(string[] ids, string comment, List<string> r)
    {
        IList list = Library.NewList(Members.Alert);
        List<Guid> left = Guids(ids);
        foreach (object alert in ByIds(ids))
        {
            Guid id = (Guid)Members.AlertId.Call(alert);
            if (!left.Remove(id)) continue; // SCOM may return an alert once for each language
            try
            {
                for (int i = 3; i + 1 < r.Count; i += 2) Members.Settable[r[i]].SetText(alert, r[i + 1]);
                list.Add(alert);
            }
            catch (Exception e) { Refused(id, e); }
        }
        foreach (Guid id in left) Refused(id, new ObjectNotFoundException(id.ToString())); // SCOM would report no failure for these
        if (list.Count == 0) return;
        Step = "write";
        foreach (object failure in List(Members.OperationalData, Members.UpdateAlerts, list, comment))
            Refused((Guid)Members.AlertId.Call(Members.FailedAlert.Call(failure)), (Exception)Members.FailureReason.Call(failure));
    }

    static List<Guid> Guids(string[] ids) { return new List<Guid>(Array.ConvertAll<string, Guid>(ids, Guid.Parse)); }

    // Refused prints the row for an alert that could not be updated.
    void Refused(Guid id, Exception why)
    {
        StringBuilder b = new StringBuilder("{\"alertId\":\"").Append(id).Append("\",\"exceptions\":");
        Json.Exceptions(b, why);
        Print(b);
    }
}

// ObjectNotFoundException has the name of the SDK's own exception, because errors are reported by type name.
class ObjectNotFoundException : Exception
{
    public ObjectNotFoundException(string id) : base("The alert " + id + " was not found.") { }
}
