using System.Collections.Immutable;
using System.Globalization;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Time;

namespace MiniMilvus.Core.Catalog;

/// <summary>
/// A restore commits rows again, which would restart their <see cref="TimeToLive"/>. It therefore inserts them oldest first, in steps,
/// and records when the rows of each step were first written. With the steps 900:10 and 905:40:
/// <code>
/// committed at   …900   901…905   906 and later
/// written at       10        40   the commit's own timestamp
/// </code>
/// </summary>
public readonly record struct RestoredAges
{
    /// <summary>The steps as <c>COMMITTED:WRITTEN</c>, separated by commas. Both timestamps ascend.</summary>
    public const string Property = "minimilvus.restored_ages";

    private ImmutableArray<Step> Steps { get => field.IsDefault ? [] : field; init; }

    /// <summary>Whether every row's age counts from its commit.</summary>
    public bool IsEmpty => Steps.IsEmpty;

    /// <summary>An earlier release may have accepted a malformed property, which is ignored.</summary>
    public static RestoredAges Of(CollectionRecord collection) =>
        collection.Properties.TryGetValue(Property, out var text) ? Parse(text) : default;

    /// <exception cref="MiniMilvusException">Invalid: the property is malformed.</exception>
    public static void Check(IReadOnlyDictionary<string, string> properties)
    {
        if (properties.TryGetValue(Property, out var text) && Parse(text).IsEmpty)
        {
            throw MiniMilvusException.Invalid($"{Property}: expected ascending pairs of timestamps; only a restore sets this property");
        }
    }

    /// <summary>A change would expire or revive rows without a trace in the collection's history (F5, C3).</summary>
    /// <exception cref="MiniMilvusException">Invalid: the property changes after rows could have expired.</exception>
    public static void CheckChange(CollectionRecord before, CollectionRecord after)
    {
        if (before.Properties.GetValueOrDefault(Property) != after.Properties.GetValueOrDefault(Property)
            && (TimeToLive.Of(before) is not null || before.FormerTimesToLive is not null))
        {
            throw MiniMilvusException.Invalid(
                $"{Property} cannot change once a collection has had a time to live; change {TimeToLive.Property} instead");
        }
    }

    /// <summary>Adds a step for the rows that were committed after the last one.</summary>
    public RestoredAges Add(Timestamp committedUntil, Timestamp writtenAt) => new() { Steps = Steps.Add(new(committedUntil, writtenAt)) };

    /// <summary>The time from which the age of a row with this commit timestamp counts.</summary>
    public Timestamp WrittenAt(Timestamp committed)
    {
        foreach (var step in Steps)
        {
            if (committed <= step.CommittedUntil)
            {
                return step.WrittenAt < committed ? step.WrittenAt : committed;
            }
        }

        return committed;
    }

    /// <summary>The highest commit timestamp of the rows that were written at or before a time.</summary>
    public Timestamp LastWrittenBy(Timestamp time)
    {
        var last = time;
        foreach (var step in Steps)
        {
            if (step.WrittenAt <= time)
            {
                last = Timestamp.Later(last, step.CommittedUntil);
            }
        }

        return last;
    }

    /// <summary>The value of the <see cref="Property"/>.</summary>
    public override string ToString() =>
        string.Join(',', Steps.Select(step => FormattableString.Invariant($"{step.CommittedUntil.Value}:{step.WrittenAt.Value}")));

    private static RestoredAges Parse(ReadOnlySpan<char> text)
    {
        var steps = ImmutableArray.CreateBuilder<Step>(text.Count(',') + 1);
        var last = default(Step);
        foreach (var range in text.Split(','))
        {
            var pair = text[range];
            var colon = pair.IndexOf(':');
            if (colon < 0 || !TryParse(pair[..colon], out var committed) || !TryParse(pair[(colon + 1)..], out var written)
                || committed < last.CommittedUntil.Value || written < last.WrittenAt.Value)
            {
                return default;
            }

            last = new Step(new(committed), new(written));
            steps.Add(last);
        }

        return new() { Steps = steps.MoveToImmutable() };
    }

    private static bool TryParse(ReadOnlySpan<char> text, out ulong number) =>
        ulong.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out number);

    private readonly record struct Step(Timestamp CommittedUntil, Timestamp WrittenAt);
}
