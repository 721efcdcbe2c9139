using MiniMilvus.Host;
using MiniMilvus.Simulation.Network;
using MiniMilvus.Simulation.World;

namespace MiniMilvus.Simulation.Liveness;

/// <summary>
/// Cuts links of one node and leaves them cut. An end is a store, a role (meaning its serving node), a role with an <c>s</c> (all its
/// nodes), or <c>all</c>.
/// </summary>
internal sealed class CutLinks(string caller, string callee, Cut cut, bool bothWays = false) : Scenario
{
    public const double OutageSecondsMax = 15;
    private const string All = "all";

    public override string Name => $"{caller}{(bothWays ? "<>" : ">")}{callee} {cut}";

    /// <summary>CALLER and CALLEE of every link between roles and stores. A run fails if a node uses any other.</summary>
    public static IEnumerable<(string Caller, string Callee)> Links(bool hasLogStores) =>
        from caller in new (string Role, string Callees)[]
        {
            ("proxy", "coordinator streamingnode querynode bucket"),
            ("streamingnode", "coordinator logstore bucket"),
            ("querynode", "coordinator streamingnode querynode logstore bucket"),
            ("datanode", "coordinator streamingnode querynode logstore bucket"),
            ("logstore", "coordinator"),
            ("coordinator", "etcd proxy streamingnode querynode datanode logstore bucket"),
        }
        from callee in caller.Callees.Split(' ')
        where hasLogStores || (caller.Role != "logstore" && callee != "logstore")
        select (caller.Role, callee);

    /// <summary>Each link alone and with its reverse; each node without a whole role; and each node without its callers or peers.</summary>
    public static IEnumerable<CutLinks> Matrix(bool hasLogStores, Cut cut)
    {
        var links = Links(hasLogStores).ToList();
        var toRoles = links.FindAll(l => l.Callee is not (SimWorld.Etcd or SimWorld.Bucket));
        return
        [
            .. links.Select(l => new CutLinks(l.Caller, l.Callee, cut)),
            .. toRoles.Where(l => l.Callee == "coordinator").Select(l => new CutLinks(l.Caller, l.Callee, cut, bothWays: true)),
            .. toRoles.Select(l => new CutLinks(l.Caller, $"{l.Callee}s", cut)),
            .. toRoles.Select(l => l.Callee).Distinct()
                .SelectMany(role => new CutLinks[] { new(All, role, cut), new(All, role, cut, bothWays: true) }),
        ];
    }

    protected override async Task<string> InjectAsync()
    {
        var (began, callers) = (World.Now, NamesOf(caller));
        var callees = caller == callee ? NamesOf($"{callee}s") : NamesOf(callee);
        foreach (var link in from a in callers from b in callees where a != b select new Link(a, b))
        {
            Set(link, cut);
            Set(link.Reverse, bothWays ? cut : World.Network.CutOf(link.Reverse));
        }

        await WaitUntilSettledAsync(secondsMax: 30);
        var unknown = World.Network.Used.Select(l => l.Roles).Except(Links(hasLogStores: true));
        World.Require(!unknown.Any(), $"these links are never cut: {string.Join(", ", unknown)}");
        return RequireProgress(began, OutageSecondsMax);
    }

    private List<string> NamesOf(string end) => end switch
    {
        SimWorld.Etcd or SimWorld.Bucket => [end],
        All => [.. World.Nodes.Select(n => n.Name), SimWorld.Etcd, SimWorld.Bucket],
        [.. var role, 's'] => [.. World.NodesOf(Enum.Parse<Roles>(role, ignoreCase: true)).Select(n => n.Name)],
        _ => [World.Serving(Enum.Parse<Roles>(end, ignoreCase: true)).Name],
    };
}
