using MiniMilvus.Simulation.World;

namespace MiniMilvus.Simulation.Rot;

/// <summary>A <see cref="RotRun"/> that damages each kind of derived part of a log in turn. None of them may cost a row (D9).</summary>
internal static class LogRotRun
{
    private static readonly string[] s_kinds =
    [
        "the header or index of a log", "the header or index of a log, on all replicas", "the header or index of a sealed copy", "a footer",
        "the header of a block of a log", "the header of a block of a sealed copy", Damage.LostLogIndex, FileKinds.LogFence,
    ];

    public static SeedReport Run(int seed) => new RotRun(seed) { Choose = Choose }.Run();

    public static IReadOnlyList<string> Required(int seeds) => seeds < 8 ? [] : [.. s_kinds.Select(RotRun.NameOf)];

    private static List<Damage> Choose(StorageImage image, Random random)
    {
        var chosen = new List<Damage>();
        foreach (var kind in Damage.FindAll(image, earlier: null, random))
        {
            var derived = kind.Select(make => make())
                .Where(damage => damage.IsDerived && (damage.IsInRetainedLog || damage.Kind == FileKinds.LogFence)).ToList();
            if (derived.Count > 0)
            {
                chosen.Add(derived[random.Next(derived.Count)]);
            }
        }

        return chosen;
    }
}
