using System.Text;

namespace MiniMilvus.Host.Tests.RouteReference;

/// <summary>Renders the generated part of docs/rest-routes.md.</summary>
internal sealed class RoutePage
{
    public const string Marker = "<!-- Generated from src/Proxy/Rest. See CONTRIBUTING.md. -->\n";

    /// <summary>Fewer members than this are repeated, not referred to.</summary>
    private const int SharedFrom = 5;

    private static readonly string[] s_reads = ["entities/query", "entities/get", "entities/search", "entities/hybrid_search"];

    /// <summary>The cells of each kind of object by its name, which is that of the first member to have it.</summary>
    private readonly SortedDictionary<string, string> _objects = new(StringComparer.Ordinal);

    public string Render(
        SortedDictionary<string, IReadOnlyList<RouteMember>> routes,
        SortedDictionary<string, IReadOnlyList<RouteMember>> version1,
        IEnumerable<string> unimplemented)
    {
        var optional = routes.ToDictionary(route => route.Key, route => Optional(route.Value));
        var ofReads = optional[s_reads[0]].Where(member => s_reads.All(read => optional[read].Contains(member))).ToList();
        List<SharedMembers> common = [new("[those of all reads](#members-of-all-reads)", ofReads)];
        var ofVersion2 = optional.Select(route => new SharedMembers($"those of `{route.Key}`", route.Value)).ToList();

        var page = new StringBuilder("\n## Routes\n\n");
        page.Append(Table("route", routes.GroupBy(route => (Group: route.Key.Split('/')[0], Cells: Cells(route.Value, common)))
            .Select(alike => (Codes(alike.Select(route => route.Key)), alike.Key.Cells))));
        page.Append("\nThese routes of Milvus fail with code 3000: ").Append(Codes(unimplemented)).Append(".\n");
        page.Append("\n## Members of all reads\n\n").AppendJoin(", ", ofReads).Append(".\n");
        page.Append("\n## Objects\n\n").Append(Table("object", _objects.Select(kind => (kind.Key, kind.Value))));
        page.Append("\nDescriptions and some SDKs use other names for members of a creation, which are accepted too: ");
        page.Append(Codes(MemberNotes.Synonyms)).Append(".\n\n## Version 1\n\n");
        page.Append(Table("route below `/v1/vector/`", version1.Select(route => ($"`{route.Key}`", Cells(route.Value, ofVersion2)))));
        return page.ToString();
    }

    private static string Codes(IEnumerable<string> names) => string.Join(", ", names.Select(name => $"`{name}`"));

    private static string Table(string subject, IEnumerable<(string Name, string Cells)> rows) =>
        $"| {subject} | required | optional |\n|---|---|---|\n" + string.Concat(rows.Select(row => $"| {row.Name} | {row.Cells} |\n"));

    private string Cells(IReadOnlyList<RouteMember> members, List<SharedMembers> shared)
    {
        var required = members.Where(m => m.IsRequired).OrderByDescending(m => m.Name == "collectionName")
            .Select(m => string.Join(" or ", members.Where(other => other.Replaces == m.Name).Prepend(m).Select(Describe))).ToList();
        var optional = Optional(members);
        var largest = shared.Where(s => s.Members.Count >= SharedFrom && s.Members.All(required.Concat(optional).Contains))
            .MaxBy(s => s.Members.Count);
        if (largest is not null)
        {
            optional = [largest.Title, .. optional.Except(largest.Members)];
        }

        return $"{string.Join("; ", required)} | {string.Join(", ", optional)}";
    }

    /// <summary>Every route accepts <c>dbName</c>, which the introduction of the page says once.</summary>
    private List<string> Optional(IReadOnlyList<RouteMember> members) =>
    [
        .. members.Where(m => m is { IsRequired: false, Replaces: null, Name: not "dbName" })
            .OrderBy(m => m.Name, StringComparer.OrdinalIgnoreCase).Select(Describe),
    ];

    private string Describe(RouteMember member)
    {
        var type = member.Members.Count == 0 ? member.Type.Name : $"[{ObjectName(member)}](#objects)";
        List<string> notes = [];
        if (member.Type.IsArray)
        {
            notes.Add(member.Members.Count == 0 ? $"{type}[]" : $"{type}\\[]");
        }
        else if (type != MemberType.Text.Name)
        {
            notes.Add(type);
        }

        if (member.Condition is { } condition)
        {
            notes.Add($"with {condition}");
        }

        return notes.Count == 0 ? $"`{member.Name}`" : $"`{member.Name}` ({string.Join(", ", notes)})";
    }

    private string ObjectName(RouteMember member)
    {
        var cells = Cells(member.Members, shared: []);
        if (_objects.FirstOrDefault(kind => kind.Value == cells).Key is { } known)
        {
            return known;
        }

        var singular = member.Type.IsArray ? member.Name.TrimEnd('s') : member.Name;
        var name = string.Concat(singular.Split('_').Select(word => char.ToUpperInvariant(word[0]) + word[1..]));
        Assert.True(_objects.TryAdd(name, cells), $"Two objects are called {name}:\n{cells}\n{_objects[name]}");
        return name;
    }

    private sealed record SharedMembers(string Title, List<string> Members);
}
