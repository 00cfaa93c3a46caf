// This part of Sdk prints objects of the SDK as rows, in the form that the web console returns.
partial class Sdk
{
    // Columns of the web console that are not properties of an alert.
    const string AlertSource = "alertsource", MonitorName = "monitorname";

    readonly Dictionary<Guid, string> monitorNames = new Dictionary<Guid, string>();
    // unnamed holds the monitors whose lookup has failed during this request. The next request tries again.
    readonly List<Guid> unnamed = new List<Guid>();

    static List<string> Columns(string type)
    {
        List<string> names = new List<string>();
        foreach (PropertyInfo p in Library.Find(type).GetProperties()) names.Add(p.Name);
        if (type == Members.Alert) names.AddRange(new string[] { AlertSource, MonitorName });
        return names;
    }

    // Column returns a function that reads the named column from an object of this type, or null if there is
    // no such column.
    Func<object, object> Column(Type type, string name)
    {
        if (name == AlertSource) return delegate(object alert) { return Members.AlertObjectName.Call(alert); };
        if (name == MonitorName) return NameOfMonitor;
        PropertyInfo p = Library.PropertyOf(type, name);
        return p == null ? null : Getter(p);
    }

    // NameOfMonitor returns the display name of an alert's monitor, and caches it. It returns null for a
    // rule's alert, and for a monitor whose management pack was removed.
    object NameOfMonitor(object alert)
    {
        if (!(bool)Members.IsMonitorAlert.Call(alert)) return null;
        Guid id = (Guid)Members.AlertRuleId.Call(alert);
        string name;
        if (monitorNames.TryGetValue(id, out name) || unnamed.Contains(id)) return name;
        try { name = (string)Members.MonitorDisplayName.Call(Members.GetMonitor.Call(Members.Monitoring.Call(group), id)); }
        catch (Exception e)
        {
            if (e.GetType().Name != "ObjectNotFoundException")
            {
                unnamed.Add(id);
                throw;
            }
        }
        return monitorNames[id] = name;
    }

    // Rows prints a row for each object. The request r names the columns, from the index first on. A column
    // that this version of the SDK lacks is left out.
    void Rows(IEnumerable all, List<string> r, int first, StringBuilder last)
    {
        unnamed.Clear();
        Type type = null;
        List<KeyValuePair<string, Func<object, object>>> columns = new List<KeyValuePair<string, Func<object, object>>>();
        StringBuilder b = new StringBuilder();
        int rows = 0;
        Exception odd = null;
        foreach (object o in all)
        {
            if (o.GetType() != type)
            {
                type = o.GetType();
                columns.Clear();
                for (int i = first; i < r.Count; i++)
                {
                    Func<object, object> column = Column(type, r[i]);
                    if (column == null) continue;
                    b.Length = 0;
                    Json.Text(b, r[i]);
                    columns.Add(new KeyValuePair<string, Func<object, object>>(b.Append(':').ToString(), column));
                }
            }
            b.Length = 0;
            b.Append('{');
            foreach (KeyValuePair<string, Func<object, object>> c in columns)
            {
                if (b.Length > 1) b.Append(',');
                b.Append(c.Key);
                object value = null;
                try { value = c.Value(o); }
                catch (Exception e) // some properties query the server when they are read
                {
                    if (Lost(e)) throw;
                    odd = e; // one unreadable value must not fail the whole request
                }
                Json.Value(b, value);
            }
            Print(b);
            rows++;
        }
        last.Append("{\"rows\":").Append(rows);
        if (odd != null)
        {
            last.Append(",\"odd\":");
            Json.Exceptions(last, odd);
        }
        last.Append('}');
    }

    // Getter returns a function that reads the property p. It uses a delegate, which takes a tenth of the
    // time of reflection.
    static Func<object, object> Getter(PropertyInfo p)
    {
        MethodInfo make = typeof(Sdk).GetMethod("GetterOf", BindingFlags.NonPublic | BindingFlags.Static).MakeGenericMethod(p.DeclaringType, p.PropertyType);
        return (Func<object, object>)make.Invoke(null, new object[] { p.GetGetMethod() });
    }

    static Func<object, object> GetterOf<T, V>(MethodInfo method)
    {
        Func<T, V> get = (Func<T, V>)Delegate.CreateDelegate(typeof(Func<T, V>), method);
        if (!typeof(V).IsEnum) return delegate(object o) { return get((T)o); };
        Dictionary<V, string> names = new Dictionary<V, string>(); // a cache, because Enum.ToString searches for the name each time
        return delegate(object o)
        {
            V value = get((T)o);
            string name;
            if (!names.TryGetValue(value, out name)) names[value] = name = value.ToString();
            return name;
        };
    }
}
