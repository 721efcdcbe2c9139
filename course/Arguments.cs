using System.Globalization;

namespace MiniMilvus.Course;

internal sealed class UsageException(string message) : Exception(message);

/// <summary>One operand and some options. The course has no package references, so that it builds in seconds and offline.</summary>
internal sealed class Arguments
{
    private readonly Dictionary<string, string> _options = [];

    public Arguments(string[] args, params string[] known)
        : this(args, known, hasOperand: true) { }

    private Arguments(string[] args, string[] known, bool hasOperand)
    {
        var operands = new List<string>();
        for (var i = 0; i < args.Length; i++)
        {
            var name = args[i];
            if (!name.StartsWith("--", StringComparison.Ordinal))
            {
                operands.Add(name);
            }
            else
            {
                _options[name] = !known.Contains(name) ? throw new UsageException($"unknown option {name}")
                    : name is "--solution" or "--json" ? ""
                    : ++i < args.Length ? args[i]
                    : throw new UsageException($"{name}: expected a value");
            }
        }

        Operand = (hasOperand, operands) switch
        {
            (true, [{ Length: > 0 } one]) => one,
            (false, []) => "",
            _ => throw new UsageException($"expected {(hasOperand ? "one" : "no")} argument, found {operands.Count}"),
        };
    }

    public string Operand { get; }

    /// <summary>The first chapter for which the learner's code is used.</summary>
    public int Start => this["--solution"] is not null ? Parts.Chapters + 1 : Number("--start", this["--start"] ?? "1", 1, Parts.Chapters);

    /// <summary>The range of <c>--seeds</c>, including both ends.</summary>
    public IEnumerable<int> ExtraSeeds => this["--seeds"]?.Split('-') switch
    {
        null => [],
        _ when this["--seed"] is not null => throw new UsageException("expected --seed or --seeds, found both"),
        [var from, var to] when Number("--seeds", from, 1, int.MaxValue) is var first =>
            Enumerable.Range(first, Number("--seeds", to, first, int.MaxValue) - first + 1),
        _ => throw new UsageException($"--seeds: expected a range such as 5000-5299, found '{this["--seeds"]}'"),
    };

    public string? this[string option] => _options.GetValueOrDefault(option);

    public static Arguments OnlyOptions(string[] args, params string[] known) => new(args, known, hasOperand: false);

    public static int Number(string name, string text, int min, int max) =>
        int.TryParse(text, CultureInfo.InvariantCulture, out var number) && number >= min && number <= max
            ? number
            : throw new UsageException($"{name}: expected a number from {min} to {max}, found '{text}'");
}
