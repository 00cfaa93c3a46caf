// This part of Sdk reads workflows, that is, rules and monitors. scomconnector caches the results.
partial class Sdk
{
    void Workflow(Member get, Member target, string id)
    {
        object workflow = Ask(Members.Monitoring, get, Guid.Parse(id));
        object type = Ask(Members.EntityTypes, Members.GetClass, Members.TargetId.Call(target.Call(workflow)));
        StringBuilder b = new StringBuilder();
        Field(b, "{\"name\":", Members.ElementName.Call(workflow));
        Field(b, ",\"displayName\":", Members.ElementDisplayName.Call(workflow));
        Field(b, ",\"pack\":", Members.PackName.Call(Members.ElementPack.Call(workflow)));
        Field(b, ",\"target\":", Members.ElementDisplayName.Call(type));
        Print(b);
    }

    // Articles prints a workflow's knowledge articles in all languages. An article in a sealed management
    // pack counts as product knowledge, because a company can write its own only into an unsealed pack.
    void Articles(string id)
    {
        StringBuilder b = new StringBuilder();
        foreach (object article in List(Members.Knowledge, Members.GetArticles, Guid.Parse(id)))
        {
            if (!(bool)Members.ArticleVisible.Call(article)) continue;
            Field(b, "{\"isProductKnowledge\":", Members.PackSealed.Call(Members.ArticlePack.Call(article)));
            Field(b, ",\"languageCode\":", Members.ArticleLanguage.Call(article));
            Field(b, ",\"mamlContent\":", Members.ArticleMaml.Call(article));
            Field(b, ",\"htmlContent\":", Members.ArticleHtml.Call(article));
            Print(b);
        }
    }
}
