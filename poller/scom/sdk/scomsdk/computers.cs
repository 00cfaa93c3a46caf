// This part of Sdk lists computers by their display names.
partial class Sdk
{
    // Computers prints all computers. If scope is the ID or name of a group, it prints only the computers in
    // that group and its subgroups.
    void Computers(string scope)
    {
        StringBuilder b = new StringBuilder();
        foreach (object type in List(Members.EntityTypes, Members.GetClasses, Members.NewClassCriteria.New("Name = 'System.Computer'")))
            foreach (object computer in Instances(type, scope))
            {
                Field(b, "{\"displayname\":", Members.ObjectDisplayName.Call(computer));
                Print(b);
            }
    }

    IEnumerable Instances(object type, string scope)
    {
        if (scope == "") return List(Members.EntityObjects, Members.GetInstances, type, Members.NewOptions.New());
        object container = Ask(Members.EntityObjects, Members.GetObject, GroupId(scope), Members.NewOptions.New());
        return (IEnumerable)Connected(delegate { return Members.GetContained.Call(container, type, Recursive()); });
    }
}
