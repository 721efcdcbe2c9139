using System.Collections.Immutable;

namespace MiniMilvus.Core.Messages;

// The terms of three filters:
//
//   tenant == "a" and doc == "x"    (tenant, a) (doc, x)
//   doc in ["y", "z"]               (doc, y) (doc, z)      no row passes both this filter and the first
//   doc like "x%"                   none                   may overlap with every filter

/// <summary>The equalities that a filter requires. They let a log's owner tell that two filters are disjoint, without any row.</summary>
/// <param name="Terms">The upper half of each is a hash of the field or JSON path, and the lower half a hash of the value.</param>
public sealed record FilterFootprint(ImmutableArray<ulong> Terms)
{
    public static ulong TermOf(uint operandHash, uint valueHash) => ((ulong)operandHash << 32) | valueHash;

    /// <summary>All rows of a partition.</summary>
    public static FilterFootprint Of(PartitionId partition) => new([TermOf(operandHash: 0, (uint)partition.Whole.Value)]);

    /// <summary>False if both filters restrict the same operand, and allow no common value for it.</summary>
    public bool MayOverlap(FilterFootprint other)
    {
        var restricted = Terms.Select(OperandOf).Intersect(other.Terms.Select(OperandOf));
        var shared = Terms.Intersect(other.Terms).Select(OperandOf);
        return !restricted.Except(shared).Any();
    }

    private static uint OperandOf(ulong term) => (uint)(term >> 32);
}
