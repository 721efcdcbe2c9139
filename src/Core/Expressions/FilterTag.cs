namespace MiniMilvus.Core.Expressions;

/// <summary>The first byte of an encoded node (docs/formats/filter.md). The numbers are part of the format.</summary>
internal enum FilterTag : byte
{
    // Conditions.
    False = 1,
    True = 2,
    And = 3,
    Or = 4,
    Not = 5,
    Compare = 6,
    In = 7,
    Like = 8,
    StartsWith = 9,
    IsNull = 10,
    Exists = 11,
    Contains = 12,
    TextMatch = 13,
    PhraseMatch = 14,
    Spatial = 15,
    Sample = 16,

    // Operands.
    Constant = 32,
    Field = 33,
    Json = 34,
    Arithmetic = 35,
    ArrayLength = 36,
    StringToDouble = 37,
    Interval = 38,
}
