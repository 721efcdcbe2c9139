using System.Text;
using MiniMilvus.Proxy.Compatibility;

namespace MiniMilvus.Host.Tests.Compatibility;

/// <summary>Renders the generated part of docs/compatibility.md.</summary>
internal static class CompatibilityPage
{
    public const string Marker = "<!-- Generated from src/Proxy/Compatibility. See CONTRIBUTING.md. -->\n";

    public static string Render()
    {
        var page = new StringBuilder();
        page.AppendJoin("", "\n## Unimplemented RPCs\n\n", Code(CompatibilityTable.UnimplementedRpcs), "\n");
        foreach (var scope in CompatibilityTable.Parameters.GroupBy(rule => rule.Scopes[0]))
        {
            page.AppendJoin("", "\n## ", scope.Key, "\n\n| name | treatment | note |\n|---|---|---|\n");
            page.AppendJoin("", scope.Select(rule => Row(Code(rule.Names), Name(rule.Treatment), rule.Note)));
        }

        var notable = CompatibilityTable.Fields.Where(rule => rule.Treatment != Treatment.Applied || rule.Note.Length > 0);
        foreach (var treatment in notable.GroupBy(rule => rule.Treatment).OrderByDescending(group => group.Key))
        {
            page.AppendJoin("", "\n## Request fields: ", Name(treatment.Key), "\n\n| message | field | note |\n|---|---|---|\n");
            page.AppendJoin("", treatment.Select(rule => Row(Messages(rule), Code(rule.Names), rule.Note)));
        }

        return page.ToString();
    }

    private static string Row(params string[] cells) => $"| {string.Join(" | ", cells)} |\n";

    private static string Code(IEnumerable<string> names) => string.Join(", ", names.Select(name => $"`{name}`"));

    private static string Messages(CompatibilityRule rule) => string.Join(", ", rule.Scopes.Select(
        scope => scope == CompatibilityTable.AnyMessage ? "all" : scope.Replace("Request", "", StringComparison.Ordinal)));

    private static string Name(Treatment treatment) => treatment switch
    {
        Treatment.Applied => "applied",
        Treatment.NoEffect => "no effect",
        _ => "rejected",
    };
}
